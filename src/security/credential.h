/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Ids of certificates and tokens: the log names them by these, and they can be revoked by them.
 *
 *   certificate             its serial number, in lower-case hexadecimal
 *   JSON Web Token          the claim `jti`, as credential_read() reads it; if that fails, the
 * first 16 bytes of the SHA-256 of what is signed, in lower-case hexadecimal any other token the
 * first 16 bytes of its SHA-256, in lower-case hexadecimal all that a server has   `server-` and
 * its number
 *
 * Thread   any: pure functions.
 */
#ifndef SECURITY_CREDENTIAL_H
#define SECURITY_CREDENTIAL_H

#include "base/sha256.h"
#include "security/pki_identity.h"

#define CREDENTIAL_ID_MAX 63 /* Bytes of an id. */
#define CREDENTIAL_EXTRA_KEY "authentication.kubernetes.io/credential-id"

/* Write the id, ended by NUL. */
void credential_name_server(uint64_t server_id, char out_id[CREDENTIAL_ID_MAX + 1]);
void credential_name_token(const uint8_t hash[SHA256_SIZE], char out_id[CREDENTIAL_ID_MAX + 1]);

/* The id of any bearer token but a join token. */
void credential_name_bearer(struct bytes token, char out_id[CREDENTIAL_ID_MAX + 1]);

/* An id as people write it: a serial number may have upper-case letters, a "0x" before it and
 * colons between its bytes. ERR_INVALID: it is no id. */
MUST_USE enum err credential_read(struct bytes text, char out_id[CREDENTIAL_ID_MAX + 1]);

/* Whether `is_revoked` says so of any id of the certificate's holder. */
typedef bool (*credential_judge_fn)(void *data, struct bytes id);
bool credential_is_revoked(
    const struct pki_identity *identity, credential_judge_fn is_revoked, void *data);

#endif
