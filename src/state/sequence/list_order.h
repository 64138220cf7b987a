/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The new order of a list's items in a delta: a MessagePack array of ranges of indexes
 * (docs/internals/formats/body.md).
 *
 * Thread   any: pure functions.
 */
#ifndef STATE_SEQUENCE_LIST_ORDER_H
#define STATE_SEQUENCE_LIST_ORDER_H

#include "base/pack.h"

/* Whether `indexes` is 0, 1, 2 and so on. */
bool list_order_is_unchanged(const uint32_t *indexes, uint32_t count);

/* Write the order that has the item `indexes[i]` at position i. */
void list_order_write(const uint32_t *indexes, uint32_t count, struct pack_writer *writer);

/* Rearrange the `count` packed values at `items` in place. ERR_MALFORMED; ERR_CONFLICT: the order
 * does not name each item exactly once; ERR_NO_MEMORY. */
MUST_USE enum err list_order_apply(struct bytes order, uint8_t *items, size_t size, uint32_t count);

#endif
