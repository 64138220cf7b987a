/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kubernetes' AuthenticationConfiguration (apiserver.config.k8s.io), with its CEL compiled. The
 * --oidc-* flags are a short form of such a file.
 *
 * Owner    parse/destroy.
 * Thread   any: a configuration does not change.
 * Limit    OIDC_CONFIG_SIZE_MAX bytes; OIDC_CONFIG_LIST_MAX issuers, and entries of any other list.
 */
#ifndef SERVER_OIDC_OIDC_CONFIG_H
#define SERVER_OIDC_OIDC_CONFIG_H

#include "base/buffer.h"
#include "cel/cel.h"

#define OIDC_CONFIG_SIZE_MAX (1u << 20)
#define OIDC_CONFIG_LIST_MAX 64

/* A claim or an expression; neither if it is not configured. */
struct oidc_term {
    struct bytes claim;
    struct cel_program *program;
    struct bytes source; /* The CEL source of `program`. */
    struct bytes text;   /* The prefix of a mapping, the key of an extra value, the required value
                            of a claim, or the message of a rule's expression. */
};

struct oidc_terms {
    struct oidc_term *items;
    uint32_t count;
};

struct oidc_issuer {
    struct bytes url;
    struct bytes discovery_url;
    struct bytes authority;      /* PEM; empty: the system's trust roots. */
    const struct doc *audiences; /* A list of strings. */
    struct oidc_term username, groups, uid;
    struct oidc_terms extra, claim_rules, user_rules;
};

struct oidc_config {
    struct arena arena;
    struct oidc_issuer issuers[OIDC_CONFIG_LIST_MAX];
    uint32_t count;
    const struct doc *anonymous; /* That section of the file, or NULL. */
};

/* The flags of the same names; NULL: not given. */
struct oidc_flags {
    const char *authentication_config;
    const char *issuer_url, *client_id, *ca_file;
    const char *username_claim, *username_prefix, *groups_claim, *groups_prefix;
    const char *required_claim, *signing_algs; /* Comma-separated. */
    const char *anonymous_auth;                /* Excludes the section `anonymous`. */
};

/* Read the YAML or JSON of a file. The error names the field: ERR_INVALID, and the errors of
 * doc_yaml_decode() and cel_compile(). */
MUST_USE enum err oidc_config_parse(
    struct bytes text, struct oidc_config **out_config, struct error *error);

/* Frees `*config` and sets it to NULL. It may already be NULL. */
void oidc_config_destroy(struct oidc_config **config);

/* The issuer of a token with this claim `iss`; NULL if it is not configured. */
const struct oidc_issuer *oidc_config_find(const struct oidc_config *config, struct bytes iss);

bool oidc_config_allows_anonymous(const struct oidc_config *config, struct bytes path);

/* Whether any of the flags is given. */
bool oidc_config_is_wanted(const struct oidc_flags *flags);

/* Check the flags, and find the accepted algorithms: one bit for each enum jws_algorithm.
 * ERR_INVALID names the flag. */
MUST_USE enum err oidc_config_check_flags(
    const struct oidc_flags *flags, unsigned *out_algorithms, struct error *error);

/* Append the AuthenticationConfiguration that is equivalent to the validated --oidc-* flags.
 * `authority` is the content of the CA file. Returns ERR_INVALID if that is not text, ERR_TOO_BIG
 * or ERR_NO_MEMORY. */
MUST_USE enum err oidc_config_write_flags(
    const struct oidc_flags *flags, struct bytes authority, struct buffer *out_text);

#endif
