/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The keys and issuers of service account tokens, as a view has them
 * (docs/internals/formats/signing-keys.md).
 *
 * Without the stored object, or with one of another CA, the keys are those of jwt_key_derive().
 *
 * Owner    the caller's storage; a zeroed struct is empty.
 * Thread   one.
 * Limit    ACCOUNT_KEYS_MAX keys.
 */
#ifndef API_IDENTITY_ACCOUNT_KEYS_H
#define API_IDENTITY_ACCOUNT_KEYS_H

#include "security/jwt.h"
#include "security/seal.h"
#include "state/view.h"

#define ACCOUNT_TOKEN_ISSUER "https://kubernetes.default.svc"
/* Kubernetes' format for the tokens in Secrets. */
#define ACCOUNT_TOKEN_LEGACY_ISSUER "kubernetes/serviceaccount"
#define ACCOUNT_TOKEN_LEGACY_CLAIM "kubernetes.io/serviceaccount/"
#define ACCOUNT_KEYS_MAX 8
#define ACCOUNT_KEYS_BODY_MAX (64u << 10)

struct account_key {
    const struct jwt_key *key;
    uint64_t start_ms;     /* The time from which the key signs, until a newer key starts. */
    struct bytes sealed;   /* Its encrypted PEM; empty for the derived key. */
    struct jwt_key *owned; /* `key`, or NULL for the derived key. */
};

struct account_keys {
    /* Set by the owner. Both are derived from the CA key, and outlive the struct. */
    const struct jwt_key *derived;
    const struct seal_key *root;
    const char *configured_audiences; /* Comma-separated and constant; NULL selects the issuers. */
    struct account_key items[ACCOUNT_KEYS_MAX]; /* The oldest first. */
    unsigned count;
    bool is_foreign; /* The stored keys are those of another CA. */
    /* Set by account_keys_follow(): */
    struct doc issuers;       /* An array; new tokens use the first. */
    struct doc accepted;      /* `issuers` plus the default issuer. */
    struct doc audiences;     /* The audiences that the API accepts. */
    struct doc new_audiences; /* The default audiences of new tokens. */
    struct bytes jwks_uri;    /* Empty selects the server's own endpoint. */
    /* Private. */
    struct arena arena;
    uint64_t revisions[2];
    bool is_current;
};

/* Keeps `derived`, `root` and `configured_audiences`. */
void account_keys_deinit(struct account_keys *keys);

struct object_key account_keys_object_key(void);

/* Replace the keys with those in the stored `body`. Pass an empty body if no key object exists.
 * After ERR_MALFORMED or ERR_NO_MEMORY, the key set is empty. */
MUST_USE enum err account_keys_decode(struct account_keys *keys, struct bytes body);

/* Append the stored form. Fails with ERR_NO_MEMORY or ERR_TOO_BIG. */
MUST_USE enum err account_keys_encode(const struct account_keys *keys, struct buffer *out_body);

/* Read keys and issuers again if they have changed in `view`; returns whether they have. */
bool account_keys_follow(struct account_keys *keys, const struct view *view);

/* Generate a key. Fails with ERR_TOO_MANY or ERR_NO_MEMORY. */
MUST_USE enum err account_keys_add(struct account_keys *keys, enum jws_algorithm algorithm,
    uint64_t start_ms, struct error *error);

void account_keys_remove(struct account_keys *keys, unsigned index);

/* The index of the key that signs at `wall_ms`: the newest that has started, or else the oldest. */
unsigned account_keys_signing(const struct account_keys *keys, uint64_t wall_ms);

/* Whether `name` is among `accepted`. */
bool account_keys_accepts(const struct account_keys *keys, struct bytes name);

/* Whether `audience` is empty, which means the API, or among `audiences`. */
bool account_keys_has_audience(const struct account_keys *keys, struct bytes audience);

#endif
