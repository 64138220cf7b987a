/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a certificate says of its holder.
 *
 *   subject O   `reckon:servers` makes a server (then it is the only O, and CN is `server:<id>`),
 *               `reckon:admins` or `system:masters` an administrator, anything else a client
 *   SAN URI     `reckon://<cluster id>`: the cluster it was issued for; a server always has it
 *
 * Owner    the caller's storage: fixed size, about 9 KiB, nothing to free.
 * Thread   any.
 * Limit    PKI_TEXT_MAX bytes of a name, PKI_ORGANIZATIONS_MAX organizations.
 * Promise  texts are valid UTF-8 without control characters, so they can be shown and traced.
 */
#ifndef SECURITY_PKI_IDENTITY_H
#define SECURITY_PKI_IDENTITY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"
#include "base/error.h"

#define PKI_FINGERPRINT_SIZE 32  /* SHA-256 over the certificate's DER form. */
#define PKI_CLUSTER_ID_MAX 32    /* A cluster id is 32 lower-case hexadecimal digits. */
#define PKI_TEXT_MAX 280         /* `system:node:` and the longest host name fit. */
#define PKI_ORGANIZATIONS_MAX 30 /* As many groups as a request can have, with two of ours. */
#define PKI_SERIAL_READ_MAX 20   /* Bytes of a serial number (RFC 5280, 4.1.2.2). */

#define PKI_ORGANIZATION_SERVERS "reckon:servers"
#define PKI_ORGANIZATION_ADMINS "reckon:admins"
#define PKI_ORGANIZATION_MASTERS "system:masters"

struct x509_st; /* OpenSSL's X509. */

enum pki_role {
    PKI_ROLE_ANONYMOUS, /* Showed no certificate. */
    PKI_ROLE_CLIENT,    /* Any certificate of the authority that is none of the following. */
    PKI_ROLE_ADMIN,
    PKI_ROLE_SERVER,
    PKI_ROLE_COUNT
};

/* "anonymous", "client", "admin", "server"; static storage. */
const char *pki_role_name(enum pki_role role);

struct pki_identity {
    enum pki_role role;
    bool is_authority;                       /* It may sign certificates. */
    bool is_proxy;                           /* See tls_options.proxy_authority. */
    uint64_t server_id;                      /* 0 unless role is PKI_ROLE_SERVER. */
    char cluster_id[PKI_CLUSTER_ID_MAX + 1]; /* "" where it names no cluster. */
    char common_name[PKI_TEXT_MAX + 1];      /* "" where it has none. */
    size_t organizations_count;              /* At most PKI_ORGANIZATIONS_MAX. */
    char organizations[PKI_ORGANIZATIONS_MAX][PKI_TEXT_MAX + 1];
    uint8_t fingerprint[PKI_FINGERPRINT_SIZE];
    char serial[2 * PKI_SERIAL_READ_MAX + 1]; /* Lower-case hexadecimal. */
    uint64_t not_before_ms;                   /* Since 1970-01-01 UTC; 0 for what is earlier. */
    uint64_t not_after_ms;
};

/* Read the first certificate of a PEM text; nothing is verified. ERR_MALFORMED: not a certificate,
 * or one whose names break the rules above; ERR_TOO_BIG, ERR_TOO_MANY: beyond the limits. */
MUST_USE enum err pki_identity_read(
    struct bytes certificate, struct pki_identity *out_identity, struct error *error);

/* The same from OpenSSL's form, which stays the caller's. */
MUST_USE enum err pki_identity_from_x509(
    struct x509_st *x509, struct pki_identity *out_identity, struct error *error);

/* The name and the organizations that a signing request (PEM) asks for; the rest stays empty.
 * Nothing is verified. Errors as above. */
MUST_USE enum err pki_identity_read_request(
    struct bytes request, struct pki_identity *out_identity, struct error *error);

/* From when on its holder asks for the next certificate: a third of its life is left. */
uint64_t pki_identity_due_ms(const struct pki_identity *identity);

/* Whether `text` has the form of a cluster id. */
bool pki_is_cluster_id(const char *text, size_t size);

#endif
