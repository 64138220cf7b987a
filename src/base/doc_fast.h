/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Inline parts of base/doc.h, for passes that rebuild whole objects.
 *
 * Thread   any: pure functions.
 */
#ifndef BASE_DOC_FAST_H
#define BASE_DOC_FAST_H

#include "base/doc.h"
#include "base/short_text.h"

/* Like doc_object_set(), for a key that `object` is known not to have. */
MUST_USE ALWAYS_INLINE enum err doc_object_add(
    struct doc *object, struct arena *arena, struct bytes key, struct doc value)
{
    /* Without spare room, capacity_log2 is 0 and so is this. */
    uint32_t capacity = (1U << object->capacity_log2) & ~1U;

    if (object->count >= capacity || capacity > DOC_SMALL_MAX) {
        return doc_object_set(object, arena, key, value);
    }
    object->members[object->count++] =
        (struct doc_member){.key = key.base, .key_size = (uint32_t)key.size, .value = value};
    return ERR_OK;
}

#endif
