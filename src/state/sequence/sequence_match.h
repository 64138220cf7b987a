/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the items that two versions of a sequence share, wherever they have moved.
 *
 * Thread   any: pure functions.
 * Limit    O(n log n) comparisons, for the items between a common beginning and a common end.
 */
#ifndef STATE_SEQUENCE_SEQUENCE_MATCH_H
#define STATE_SEQUENCE_SEQUENCE_MATCH_H

#include "base/arena.h"
#include "base/bytes.h"
#include "base/err.h"

#define SEQUENCE_UNMATCHED UINT32_MAX

struct sequence_item {
    struct bytes bytes;
    uint32_t match; /* The index of its counterpart in the other version, or SEQUENCE_UNMATCHED. */
};

struct sequence {
    struct sequence_item *items;
    uint32_t count;
};

/* Set every `match`, so that as many equal items as possible are paired. Neighbours stay neighbours
 * where they can. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err sequence_match(
    struct sequence before, struct sequence after, struct arena *arena);

/* Pair each unmatched item of `after` with the unmatched item that had its place, if there is one.
 * Such an item has probably been edited. */
void sequence_match_replaced(struct sequence before, struct sequence after);

#endif
