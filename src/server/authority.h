/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cluster's authority at work: which certificates a cluster has, and what they say.
 *
 * Every member holds the authority's key, so that any of them can let servers in. What it signs is
 * valid for AUTHORITY_LIFE_DAYS, or as long as it was told, and never longer than itself: who holds
 * a certificate asks for the next one when a third of that is left (pki_identity_due_ms()).
 *
 * Owner    init/deinit; the caller's storage.
 * Thread   any.
 */
#ifndef SERVER_AUTHORITY_H
#define SERVER_AUTHORITY_H

#include "base/buffer.h"
#include "base/env.h"
#include "security/pki.h"

#define AUTHORITY_API_NAME "kube-apiserver" /* Common name of every server's API. */
#define AUTHORITY_YEARS 10                  /* Of the authority itself. */
#define AUTHORITY_LIFE_DAYS 365             /* Of what it signs. */
#define AUTHORITY_OTHER_NAMES_MAX 64

struct authority {
    struct buffer certificate; /* PEM: of the one that signs, then of others that are trusted. */
    struct buffer key;   /* PEM: the cluster's first one, from which other secrets follow, then
                            those that came later; one of them is the signing one's. */
    struct buffer chain; /* PEM that follows the certificates of authority_issue_api() and
                            authority_issue_client(); usually empty. */
    uint8_t cluster_id[16];
    char cluster_name[PKI_CLUSTER_ID_MAX + 1]; /* The same in hexadecimal. */
    uint64_t life_ms;                          /* Of what it signs; 0: AUTHORITY_LIFE_DAYS. */
};

/* Empty; the cluster's id is set. */
void authority_init(struct authority *authority, const uint8_t cluster_id[16]);

/* Make `copy`, which was initialised, say what `authority` says. ERR_NO_MEMORY. */
MUST_USE enum err authority_copy(const struct authority *authority, struct authority *copy);

/* The certificate that signs, without the others. */
struct bytes authority_signing(const struct authority *authority);

/* That certificate and its key; they point into `authority`. */
struct pki_authority authority_signer(const struct authority *authority);

/* When authority_make() created the CA with this PEM certificate; 0 for any other CA. */
uint64_t authority_created_ms(struct bytes certificate);

/* How long what it signs is valid. */
uint64_t authority_life_ms(const struct authority *authority);

/* Overwrites the key. Accepts a zeroed struct. */
void authority_deinit(struct authority *authority);

/* Make key and certificate of a new cluster. */
MUST_USE enum err authority_make(struct env *env, struct authority *authority, struct error *error);

/* Read both from a data directory. ERR_CORRUPT: a file is damaged, or the two do not match. */
MUST_USE enum err authority_load(
    struct env *env, const char *dir, struct authority *authority, struct error *error);

/* Write both there. */
MUST_USE enum err authority_save(
    struct env *env, const char *dir, const struct authority *authority, struct error *error);

/* A certificate and key for server `id`, reached at `address` ("host:port"). Appended. */
MUST_USE enum err authority_issue_server(struct env *env, const struct authority *authority,
    uint64_t id, const char *address, struct buffer *out_certificate, struct buffer *out_key,
    struct error *error);

/* The same for a key that the server keeps to itself. */
MUST_USE enum err authority_sign_server(struct env *env, const struct authority *authority,
    uint64_t id, const char *address, struct bytes request, struct buffer *out_certificate,
    struct error *error);

/* For the agent of a node that keeps its key to itself: it may ask and serve as
 * `system:node:<name>` of `system:nodes`, by which servers know it. Its other names are
 * NODE_CERTIFICATE_NAME and `address`, which may be NULL. It counts as issued after
 * `revoked_s` (revocation_node_s()). ERR_INVALID: the name. */
MUST_USE enum err authority_sign_node(struct env *env, const struct authority *authority,
    const char *name, const char *address, uint64_t revoked_s, struct bytes request,
    struct buffer *out_certificate, struct error *error);

/* For a client of the API, with the names and organizations of `subject`. */
MUST_USE enum err authority_sign_client(struct env *env, const struct authority *authority,
    const struct pki_identity *subject, struct bytes request, struct buffer *out_certificate,
    struct error *error);

/* Whether clients know the API by this host name, wherever it is. */
bool authority_is_api_name(const char *host);

/* The names of an API, beside those that clients use inside any cluster. */
struct authority_api_names {
    const char *listen, *advertise; /* "host:port". */
    const char *cluster_address;    /* The ClusterIP of the Service `kubernetes`. */
    const char *domain;             /* Of the cluster; NULL: the default. */
    const char *others;             /* Host names and IP addresses, comma-separated; NULL: none. */
    uint64_t incarnation;           /* Of the cluster (recovery/incarnation.h). */
    bool has_rsa_key;
};

/* For a server's Kubernetes API. The holder is no server in the cluster's eyes. ERR_INVALID names
 * one of `others`, or that there are more than AUTHORITY_OTHER_NAMES_MAX. */
MUST_USE enum err authority_issue_api(struct env *env, const struct authority *authority,
    const struct authority_api_names *names, struct buffer *out_certificate, struct buffer *out_key,
    struct error *error);

/* A kubelet's serving certificate, for the DNS names and IP addresses of its request. */
MUST_USE enum err authority_sign_kubelet(struct env *env, const struct authority *authority,
    const char *common_name, struct bytes request, struct buffer *out_certificate,
    struct error *error);

/* A client certificate and its key. `group` may be NULL. */
MUST_USE enum err authority_issue_client(struct env *env, const struct authority *authority,
    const char *name, const char *group, struct buffer *out_certificate, struct buffer *out_key,
    struct error *error);

/* A certificate by which extension API servers know this cluster's servers, whoever asks. */
MUST_USE enum err authority_issue_proxy(struct env *env, const struct authority *authority,
    struct buffer *out_certificate, struct buffer *out_key, struct error *error);

/* Append the adopted front-proxy CA; nothing if the cluster CA signs the proxy's certificate. */
MUST_USE enum err authority_proxy_ca(
    const struct authority *authority, struct buffer *out_certificate, struct error *error);

/* For an administrator. */
MUST_USE enum err authority_issue_admin(struct env *env, const struct authority *authority,
    const char *name, struct buffer *out_certificate, struct buffer *out_key, struct error *error);

/* A cluster's id as text, and back: false where the text is none. */
void authority_name_cluster(const uint8_t cluster_id[16], char out[PKI_CLUSTER_ID_MAX + 1]);
bool authority_parse_cluster(const char *text, uint8_t out_cluster_id[16]);

#endif
