/* SPDX-License-Identifier: Apache-2.0 */
/*
 * SHA-256 (FIPS 180-4) of a few runs of bytes, without any set-up per call.
 *
 * The hash chain takes one per entry. OpenSSL 3's EVP interface looks its algorithm up on every
 * call, which costs more than hashing an entry's header does
 * (docs/internals/decisions/0021-sha256.md).
 *
 * Thread   any: pure functions.
 */
#ifndef BASE_SHA256_H
#define BASE_SHA256_H

#include "base/bytes.h"

#define SHA256_SIZE 32

/* The hash of all `parts`, one behind the other. `out_hash` may be one of the parts. */
void sha256_of_parts(const struct bytes *parts, size_t count, uint8_t out_hash[SHA256_SIZE]);

void sha256_of(struct bytes bytes, uint8_t out_hash[SHA256_SIZE]);

#endif
