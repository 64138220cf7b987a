/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Grows an array that is allocated in an arena.
 *
 * Owner    the arena, which also keeps the outgrown copies.
 */
#ifndef CONTROLLERS_COMMON_ARENA_ARRAY_H
#define CONTROLLERS_COMMON_ARENA_ARRAY_H

#include "base/arena.h"

static inline uint32_t arena_array_next_capacity(uint32_t capacity)
{
    return capacity == 0 ? 16 : 2 * capacity;
}

/* Return `items`, or a larger copy if it has no room for one more element of `size` bytes. Returns
 * NULL, with `capacity` unchanged, if the allocation fails. */
static inline void *arena_array_reserve(
    struct arena *arena, void *items, uint32_t count, uint32_t *capacity, size_t size)
{
    void *grown;

    if (count < *capacity) {
        return items;
    }
    grown = arena_alloc_array(arena, arena_array_next_capacity(count), size);
    if (grown == NULL) {
        return NULL;
    }
    *capacity = arena_array_next_capacity(count);
    return count == 0 ? grown : memcpy(grown, items, count * size);
}

#endif
