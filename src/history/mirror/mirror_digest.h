/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The digest that a mirror stores in place of a Secret's value.
 *
 * Thread   any: a pure function.
 */
#ifndef HISTORY_MIRROR_MIRROR_DIGEST_H
#define HISTORY_MIRROR_MIRROR_DIGEST_H

#include "schema/tree.h"

#define MIRROR_DIGEST_KEY_SIZE 32

/* The digest of the base64 `value` of the entry `name`, itself valid base64. Hashing in `key`
 * prevents guessing weak values, and hashing in `uid` hides that two Secrets have the same value.
 */
struct doc mirror_digest_of(
    struct tree *tree, const uint8_t *key, struct bytes uid, struct bytes name, struct bytes value);

#endif
