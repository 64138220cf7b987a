/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sets of Job completion indexes, and their text form "1,3-5,7".
 *
 * Owner    the caller's storage; spans belong to the arena.
 * Thread   any: pure functions.
 * Limit    the size of the arena.
 */
#ifndef SCHEMA_GROUPS_BATCH_INDEX_SET_H
#define SCHEMA_GROUPS_BATCH_INDEX_SET_H

#include "base/arena.h"
#include "base/buffer.h"
#include "base/error.h"

struct index_span {
    uint32_t first, last; /* Both inclusive. */
};

/* The spans are sorted, and neither overlap nor touch. */
struct index_set {
    struct index_span *spans;
    uint32_t count, capacity;
    uint64_t total; /* The number of indexes in the set. */
};

/* Parse a set whose indexes must be below `end`. Adjacent ranges are merged. On ERR_MALFORMED, the
 * optional `error` has Kubernetes' message. Other errors: ERR_NO_MEMORY, ERR_TOO_BIG. */
MUST_USE enum err index_set_read(struct bytes text, uint32_t end, struct arena *arena,
    struct index_set *out_set, struct error *error);

bool index_set_has(const struct index_set *set, uint32_t number);

/* Return the first index from `number` on that is not in the set. */
uint32_t index_set_next_free(const struct index_set *set, uint32_t number);

/* Add an index unless it is already present. ERR_NO_MEMORY, ERR_TOO_BIG. */
MUST_USE enum err index_set_add(struct index_set *set, uint32_t number, struct arena *arena);

/* Remove all indexes that are `end` or greater. */
void index_set_truncate(struct index_set *set, uint32_t end);

/* Return the size of the intersection. */
uint64_t index_set_common(const struct index_set *a, const struct index_set *b);

/* Append the text form. Two consecutive indexes are written "1,2", and more "1-3". ERR_NO_MEMORY,
 * ERR_TOO_BIG. */
MUST_USE enum err index_set_write(const struct index_set *set, struct buffer *buffer);

#endif
