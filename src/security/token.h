/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Join tokens: what a new server is given so that it finds the cluster, recognises it, and is let
 * in.
 *
 * Text form: `reckon1.` and the base64url (RFC 4648, 5; no padding) of
 *
 *   authority fingerprint 32 | token id 8 | secret 32 | expiry u64 | addresses u8
 *   | per address: size u16, bytes | checksum 4
 *
 * with integers in little-endian order; the checksum is the beginning of SHA-256 over all text and
 * bytes before it, and exists to tell a mistyped token from a wrong one. The servers keep only a
 * hash of the secret.
 *
 * Owner    the caller; fixed sizes, nothing is allocated.
 * Thread   any.
 * Limit    TOKEN_ADDRESSES_MAX addresses of TOKEN_ADDRESS_MAX bytes, TOKEN_TEXT_MAX bytes of text.
 * Promise  a token decodes only from the one text that token_encode() makes of it.
 */
#ifndef SECURITY_TOKEN_H
#define SECURITY_TOKEN_H

#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"
#include "base/error.h"

#define TOKEN_FINGERPRINT_SIZE 32
#define TOKEN_ID_SIZE 8
#define TOKEN_SECRET_SIZE 32
#define TOKEN_HASH_SIZE 32
#define TOKEN_ADDRESSES_MAX 8
#define TOKEN_ADDRESS_MAX 279
#define TOKEN_TEXT_MAX 3200

struct token {
    uint8_t authority_fingerprint[TOKEN_FINGERPRINT_SIZE]; /* SHA-256 of the CA certificate. */
    uint8_t id[TOKEN_ID_SIZE];         /* Not secret: names the token in lists and entries. */
    uint8_t secret[TOKEN_SECRET_SIZE]; /* Unpredictable bytes from the caller. */
    uint64_t expires_ms;               /* Since 1970-01-01 UTC; 0: never. */
    size_t addresses_count;            /* At least 1. */
    char addresses[TOKEN_ADDRESSES_MAX][TOKEN_ADDRESS_MAX + 1]; /* Servers: "host:port". */
};

/* What the servers keep of a token. */
struct token_record {
    uint8_t id[TOKEN_ID_SIZE];
    uint8_t hash[TOKEN_HASH_SIZE]; /* token_hash() */
    uint64_t expires_ms;           /* As in the token. */
    struct bytes node;             /* The only one that it lets in; empty: any new one. */
    uint32_t more_uses;            /* How many may join after the next one. */
};

/* Write the NUL-ended text form. ERR_INVALID: no address, too many, or one that is empty, too long
 * or not printable ASCII. */
MUST_USE enum err token_encode(
    const struct token *token, char out_text[TOKEN_TEXT_MAX + 1], struct error *error);

/* ERR_VERSION: a token of another format; ERR_MALFORMED: mistyped, cut or not a token at all;
 * ERR_TOO_BIG. The text need not end with NUL. */
MUST_USE enum err token_decode(struct bytes text, struct token *out_token, struct error *error);

/* SHA-256 over a label, the id and the secret. */
void token_hash(const uint8_t id[TOKEN_ID_SIZE], const uint8_t secret[TOKEN_SECRET_SIZE],
    uint8_t out_hash[TOKEN_HASH_SIZE]);

/* Whether who shows `id` and `secret` at `wall_ms` holds the token of `record`: ERR_UNAUTHORIZED,
 * or ERR_GONE where the secret is right but the token has expired. The time taken does not depend
 * on how much of the secret is right. */
MUST_USE enum err token_verify(const struct token_record *record, const uint8_t id[TOKEN_ID_SIZE],
    const uint8_t secret[TOKEN_SECRET_SIZE], uint64_t wall_ms, struct error *error);

/* Overwrite the secret. */
void token_deinit(struct token *token);

#endif
