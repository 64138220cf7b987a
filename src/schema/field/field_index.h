/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Precomputed lookups for the fields of a built-in structure, so that a pass over an object visits
 * only its members and the few fields that matter when absent. tools/schema_index.py writes them.
 *
 * Thread   any: constants.
 */
#ifndef SCHEMA_FIELD_FIELD_INDEX_H
#define SCHEMA_FIELD_FIELD_INDEX_H

#include <stddef.h>

#include "base/short_text.h"
#include "schema/schema.h"

enum { FIELD_INDEX_SLOTS = 64 };

/* In the masks, bit N stands for field N. */
struct field_index {
    uint8_t tags[SCHEMA_FIELDS_MAX];  /* schema_struct.tags points here. */
    uint8_t sizes[SCHEMA_FIELDS_MAX]; /* Of the names. */
    uint8_t slots[FIELD_INDEX_SLOTS]; /* The first field with a tag of this remainder, or 0. */
    uint64_t always;                  /* Fields with SCHEMA_ALWAYS. */
    uint64_t defaulted;               /* Fields with a fallback. */
    uint64_t checked;                 /* Fields that are validated even if absent. */
    bool has_defaults; /* Defaulting may set something in the structure or below it. */
};

_Static_assert(SCHEMA_FIELDS_MAX <= 64, "a mask has a bit for each field");

/* `structure` is built in. */
ALWAYS_INLINE const struct field_index *field_index_of(const struct schema_struct *structure)
{
    return (const struct field_index *)(const void *)structure->tags;
}

/* `name` is not empty. */
ALWAYS_INLINE uint8_t field_index_tag(struct bytes name)
{
    return (uint8_t)(name.size * 37 + (size_t)name.base[0] * 5 + name.base[name.size - 1]);
}

/* Remove the first field from `mask`, which is not 0, and return its number. */
ALWAYS_INLINE size_t field_index_take(uint64_t *mask)
{
    size_t number = (size_t)__builtin_ctzll(*mask);

    *mask &= *mask - 1;
    return number;
}

#endif
