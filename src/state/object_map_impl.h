/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The nodes of the tree behind object_map.h.
 */
#ifndef STATE_OBJECT_MAP_IMPL_H
#define STATE_OBJECT_MAP_IMPL_H

#include <stdint.h>

#include "base/ref.h"

/* Items of a full node. Copying a node touches the counter of each of its items, so more would make
 * shared maps dearer, and fewer would make the tree higher. */
#define FANOUT 32

/* Invariants: items are in the order of their keys; all keys begin with the same `prefix_size`
 * bytes; heads[i] is what follows them in key i, padded with zeros, as a big-endian number. */
struct object_map_node {
    struct ref ref;
    uint8_t height;       /* 0: a leaf, its items are objects; else a branch, they are nodes. */
    uint8_t count;        /* Items in use. */
    uint16_t prefix_size; /* In bytes. */
    uint32_t heads[FANOUT];
    void *items[FANOUT];
};

#endif
