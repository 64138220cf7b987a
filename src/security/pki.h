/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cluster's own certificate authority: keys, signing requests, certificates.
 *
 * ECDSA P-256 with SHA-256, X.509 v3 as profiled by RFC 5280. Keys and certificates travel as PEM
 * text (RFC 7468); nothing here touches a disk or a clock. What a certificate says of its holder is
 * read back with pki_identity.h.
 *
 * Owner    none: every function works on what it is given. Output buffers are the caller's; what is
 *          written is appended. On failure the outputs are as before.
 * Thread   any.
 * Limit    PKI_PEM_SIZE_MAX bytes of PEM; PKI_NAME_MAX bytes of a name; PKI_ORGANIZATIONS_MAX
 *          organizations; PKI_NAMES_MAX alternative names of each kind.
 * Promise  the result depends on the arguments alone, except that keys and signatures use OpenSSL's
 *          own random generator. Serial numbers and validity come from the caller. Nothing is
 *          signed that pki_identity_read() would refuse.
 */
#ifndef SECURITY_PKI_H
#define SECURITY_PKI_H

#include <stdint.h>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/err.h"
#include "base/error.h"
#include "security/pki_identity.h"

#define PKI_SERIAL_SIZE 16 /* Bytes of a serial number that we issue. */
#define PKI_NAME_MAX 64    /* Bytes of a name that we issue (RFC 5280, ub-common-name). */
#define PKI_NAMES_MAX 32
#define PKI_PEM_SIZE_MAX 65536

enum { PKI_USAGE_SERVER = 1, PKI_USAGE_CLIENT = 2 };

/* What a new certificate shall say. NULL lists are empty; lists end with NULL. */
struct pki_profile {
    const char *common_name;          /* 1 to PKI_NAME_MAX bytes. */
    const char *const *organizations; /* Each 1 to PKI_NAME_MAX bytes. */
    const char *const *dns_names;     /* "api.example.org", "*.example.org". */
    const char *const *ip_addresses;  /* "10.0.0.1", "fd00::1". */
    const char *cluster_id;           /* NULL names no cluster. */
    unsigned usages;                  /* PKI_USAGE_*; not looked at for an authority. */
    uint64_t not_before_ms;           /* Since 1970-01-01 UTC, cut to seconds. */
    uint64_t not_after_ms;            /* After not_before_ms, before the year 9999. */
    uint8_t serial[PKI_SERIAL_SIZE];  /* Unpredictable bytes (RFC 5280, 4.1.2.2). */
    bool has_rsa_key;                 /* For pki_certificate_issue(): RSA instead of ECDSA. */
};

/* The PEM texts of an authority, borrowed from the caller. */
struct pki_authority {
    struct bytes certificate;
    struct bytes key;
};

/* Take the next block off a PEM text: from "-----BEGIN" to the last dash; false where there is
 * none. */
bool pki_next(struct bytes *rest, struct bytes *out_block);

/* Whether a PEM text has a certificate, and no damaged one. Other blocks are ignored. */
bool pki_has_certificate(struct bytes pem);

/* Make a private key: PEM of PKCS #8. Release the buffer with pki_secret_deinit().
 * ERR_NO_MEMORY, ERR_TOO_BIG (the buffer's bound). */
MUST_USE enum err pki_key_create(struct buffer *out_key, struct error *error);

/* buffer_deinit() that first overwrites the bytes. */
void pki_secret_deinit(struct buffer *secret);

/* Make a signing request (PKCS #10, RFC 2986) for `key`; `organization` may be NULL. ERR_MALFORMED:
 * not a private key; ERR_INVALID: a name. */
MUST_USE enum err pki_request_create(struct bytes key, const char *common_name,
    const char *organization, struct buffer *out_request, struct error *error);

/* Make an authority: a new key and a certificate that it signed itself. ERR_INVALID names what in
 * the profile cannot be had. */
MUST_USE enum err pki_authority_create(const struct pki_profile *profile,
    struct buffer *out_certificate, struct buffer *out_key, struct error *error);

/* Make a certificate for the public key of `request`, whose own signature must hold
 * (ERR_UNAUTHORIZED). The certificate says what `profile` says; the name and the extensions that
 * the request asks for are not looked at. ERR_MALFORMED: request or authority cannot be read;
 * ERR_UNSUPPORTED: its key is none of ECDSA P-256 and P-384, Ed25519, RSA of 2048 to 4096 bits;
 * ERR_INVALID: the profile, or a server's certificate as pki_identity.h would refuse it. */
MUST_USE enum err pki_certificate_sign(const struct pki_authority *authority, struct bytes request,
    const struct pki_profile *profile, struct buffer *out_certificate, struct error *error);

/* Make a new key and a certificate for it. Errors as above. */
MUST_USE enum err pki_certificate_issue(const struct pki_authority *authority,
    const struct pki_profile *profile, struct buffer *out_certificate, struct buffer *out_key,
    struct error *error);

/* ERR_CONFLICT where `key` is not the private half of the certificate's key; ERR_MALFORMED. */
MUST_USE enum err pki_key_match(struct bytes certificate, struct bytes key, struct error *error);

/* Check that `keys`, one or more PEM private keys, are undamaged. ERR_MALFORMED. */
MUST_USE enum err pki_keys_check(struct bytes keys, struct error *error);

/* Check that each certificate in `certificates` carries its own valid signature, as the certificate
 * of a root CA does. ERR_MALFORMED. */
MUST_USE enum err pki_authorities_check(struct bytes certificates, struct error *error);

/* ERR_OK where `certificate` was signed by `authority` (a PEM certificate) and both are valid at
 * `wall_ms`; ERR_UNAUTHORIZED names the reason otherwise. ERR_MALFORMED. */
MUST_USE enum err pki_certificate_verify(
    struct bytes authority, struct bytes certificate, uint64_t wall_ms, struct error *error);

#endif
