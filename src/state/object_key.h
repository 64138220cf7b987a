/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The name of an object: group, resource, namespace and name, and its bytes in the state's order.
 *
 * The bytes are the four parts with a zero byte between them. No part holds one, and zero sorts
 * before everything else, so the bytes sort as the four parts do, one after the other; all objects
 * of a resource, and of a namespace in it, stand together (docs/internals/formats/body.md).
 *
 * Owner    the caller: parts point into bytes that somebody else keeps.
 * Limit    OBJECT_KEY_*_MAX bytes per part. Group and name are DNS subdomains at most, resource and
 *          namespace DNS labels (RFC 1123; Kubernetes API conventions, "Object names and IDs").
 *          Which characters a kind allows is for the API to say; here only control characters
 *          and broken UTF-8 are refused.
 */
#ifndef STATE_OBJECT_KEY_H
#define STATE_OBJECT_KEY_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/err.h"

#define OBJECT_KEY_GROUP_MAX 253
#define OBJECT_KEY_RESOURCE_MAX 63
#define OBJECT_KEY_NAMESPACE_MAX 63
#define OBJECT_KEY_NAME_MAX 253
#define OBJECT_KEY_SIZE_MAX                                                                        \
    (OBJECT_KEY_GROUP_MAX + OBJECT_KEY_RESOURCE_MAX + OBJECT_KEY_NAMESPACE_MAX +                   \
        OBJECT_KEY_NAME_MAX + 3)

struct object_key {
    struct bytes group;     /* Empty: the core group. */
    struct bytes resource;  /* Plural, lower case, e.g. "pods"; never empty. */
    struct bytes namespace; /* Empty: the object belongs to the cluster. */
    struct bytes name;      /* Never empty. */
};

/* An encoded key, or a bound between keys. */
struct object_key_bytes {
    uint16_t size;
    uint8_t base[OBJECT_KEY_SIZE_MAX];
};

/* Keys from `begin` on and before `end`. */
struct object_key_range {
    struct object_key_bytes begin;
    struct object_key_bytes end;
};

/* A key made of C strings, which must outlive it. */
struct object_key object_key_of(
    const char *group, const char *resource, const char *namespace, const char *name);

/* ERR_INVALID where a part is too long, holds what no part may, or is empty and must not be. */
MUST_USE enum err object_key_validate(const struct object_key *key);

/* ERR_INVALID as object_key_validate(). */
MUST_USE enum err object_key_encode(
    const struct object_key *key, struct object_key_bytes *out_encoded);

/* The parts point into `encoded`. ERR_MALFORMED where object_key_encode() never wrote such. */
MUST_USE enum err object_key_decode(struct bytes encoded, struct object_key *out_key);

/* All keys of `resource` in `group`, of every namespace where `namespace` is empty. ERR_INVALID
 * where a part is not one of a key. */
MUST_USE enum err object_key_range_of(struct bytes group, struct bytes resource,
    struct bytes namespace, struct object_key_range *out_range);

static inline struct bytes object_key_bytes_of(const struct object_key_bytes *encoded)
{
    return bytes_of(encoded->base, encoded->size);
}

#endif
