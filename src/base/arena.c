/* SPDX-License-Identifier: Apache-2.0 */
#include "base/arena.h"

#include <stdlib.h>

#include "base/memory_budget.h"
#include "base/poison.h"
#include "base/short_text.h"

enum { BLOCK_FIRST = 4096, BLOCK_LARGEST = 1 << 18 };

struct arena_block {
    struct arena_block *next; /* NULL at the last. */
    size_t capacity;          /* Bytes of `bytes`. */
    size_t used;              /* Of these handed out. */
    _Alignas(max_align_t) uint8_t bytes[];
};

void arena_init(struct arena *arena, size_t size_max)
{
    *arena = (struct arena){.size_max = size_max};
}

/* Give back `block` and those behind it. */
static void free_blocks(struct arena *arena, struct arena_block *block)
{
    while (block != NULL) {
        struct arena_block *next = block->next;

        arena->size -= sizeof *block + block->capacity;
        memory_account_add(-(ptrdiff_t)(sizeof *block + block->capacity));
        unpoison(block->bytes, block->capacity);
        free(block);
        block = next;
    }
}

void arena_deinit(struct arena *arena)
{
    free_blocks(arena, arena->first);
    *arena = (struct arena){0};
}

void arena_reset(struct arena *arena)
{
    if (arena->first == NULL) {
        return;
    }
    free_blocks(arena, arena->first->next);
    arena->first->next = NULL;
    arena->first->used = 0;
    poison(arena->first->bytes, arena->first->capacity);
    arena->current = arena->first;
}

struct arena_mark arena_mark(const struct arena *arena)
{
    struct arena_block *block = arena->current;

    return (struct arena_mark){.block = block, .used = block == NULL ? 0 : block->used};
}

void arena_release(struct arena *arena, struct arena_mark mark)
{
    if (mark.block == NULL) {
        arena_reset(arena);
        return;
    }
    free_blocks(arena, mark.block->next);
    mark.block->next = NULL;
    mark.block->used = mark.used;
    poison(mark.block->bytes + mark.used, mark.block->capacity - mark.used);
    arena->current = mark.block;
}

/* Add a block with room for `size` bytes, larger where the bound allows; NULL where not even
 * those fit. */
static struct arena_block *add_block(struct arena *arena, size_t size)
{
    size_t left = arena->size_max - arena->size;
    size_t capacity = BLOCK_FIRST;
    struct arena_block *block;

    if (left < sizeof *block || size > left - sizeof *block) {
        return NULL;
    }
    while (capacity < arena->size && capacity < BLOCK_LARGEST) {
        capacity *= 2;
    }
    capacity -= sizeof *block;
    if (capacity < size) {
        capacity = size;
    }
    if (capacity > left - sizeof *block) {
        capacity = left - sizeof *block;
    }
    block = malloc(sizeof *block + capacity);
    if (block == NULL) {
        return NULL;
    }
    block->next = NULL;
    block->capacity = capacity;
    block->used = 0;
    poison(block->bytes, capacity);
    arena->size += sizeof *block + capacity;
    memory_account_add((ptrdiff_t)(sizeof *block + capacity));
    if (arena->current == NULL) {
        arena->first = block;
    } else {
        arena->current->next = block;
    }
    arena->current = block;
    return block;
}

static inline void *take_at(struct arena_block *block, size_t at, size_t size)
{
    block->used = at + size;
    unpoison(block->bytes + at, size);
    return block->bytes + at;
}

NEVER_INLINE void *take_from_new_block(struct arena *arena, size_t size)
{
    struct arena_block *block = add_block(arena, size);

    return block == NULL ? NULL : take_at(block, 0, size);
}

ALWAYS_INLINE void *take(struct arena *arena, size_t size, size_t alignment)
{
    struct arena_block *block = arena->current;
    size_t at = block == NULL ? 0 : (block->used + alignment - 1) & ~(alignment - 1);

    if (block == NULL || at > block->capacity || size > block->capacity - at) {
        return take_from_new_block(arena, size);
    }
    return take_at(block, at, size);
}

void *arena_alloc(struct arena *arena, size_t size)
{
    return take(arena, size, _Alignof(max_align_t));
}

void *arena_alloc_array(struct arena *arena, size_t count, size_t size)
{
    size_t product;

    return __builtin_mul_overflow(count, size, &product) ? NULL : arena_alloc(arena, product);
}

uint8_t *arena_alloc_text(struct arena *arena, size_t size)
{
    return take(arena, size, 1);
}

uint8_t *arena_copy(struct arena *arena, struct bytes bytes)
{
    uint8_t *copy = arena_alloc_text(arena, bytes.size);

    if (copy != NULL && bytes.size > 0) {
        memcpy(copy, bytes.base, bytes.size);
    }
    return copy;
}

enum err arena_refusal(const struct arena *arena, size_t size)
{
    size_t left = arena->size_max - arena->size;
    size_t head = sizeof(struct arena_block);

    return left < head || size > left - head ? ERR_TOO_BIG : ERR_NO_MEMORY;
}
