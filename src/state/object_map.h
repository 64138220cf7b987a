/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Ordered map from key to object that can be copied in O(1).
 *
 * An order-preserving B+tree of reference-counted nodes. A change works in place on nodes that only
 * this map holds and copies those that a copy of the map still shows, so an unshared map changes as
 * fast as a plain tree, and a copy costs at most one path per change made while it lives.
 *
 * Nodes keep, for each key, the four bytes behind what all keys of the node begin with; most
 * searches end without looking at a key (after "prefix B-trees", Bayer and Unterauer, 1977).
 *
 * Owner    the caller's storage. The map holds one reference to each of its objects.
 * Thread   one thread changes a map. object_map_ref() runs on that thread; the copy may then be
 *          read by many threads at once, and released by any.
 * Limit    OBJECT_MAP_COUNT_MAX objects (checked; callers refuse before). Without memory for a node
 *          the process ends: its size is fixed here, and a server that missed a change would
 *          differ from the others.
 * Promise  a copy shows the same objects for ever. Nothing recurses: height is bounded.
 */
#ifndef STATE_OBJECT_MAP_H
#define STATE_OBJECT_MAP_H

#include "base/bytes.h"
#include "base/err.h"
#include "state/object.h"

#define OBJECT_MAP_COUNT_MAX UINT32_MAX

/* Every node but the root holds at least 8 items: 8^12 > 2^32. */
#define OBJECT_MAP_HEIGHT_MAX 12

struct object_map_node;

/* A zeroed map is empty. */
struct object_map {
    struct object_map_node *root; /* NULL where the map is empty. */
    uint64_t count;               /* Objects. */
    uint64_t size;                /* Bytes of their keys and bodies. */
};

/* A place in a map; valid while the map lives and does not change. */
struct object_map_cursor {
    struct {
        const struct object_map_node *node;
        unsigned at; /* Item of `node`. */
    } path[OBJECT_MAP_HEIGHT_MAX];
    int depth; /* Nodes on the path; 0 at the end. */
};

/* Accepts a zeroed map. */
void object_map_deinit(struct object_map *map);

/* A copy, in O(1). `out_copy` is overwritten. */
void object_map_ref(const struct object_map *map, struct object_map *out_copy);

/* NULL where there is none. The object is the map's: take a reference to keep it. */
struct object *object_map_get(const struct object_map *map, struct bytes key);

/* Put `object`, whose reference moves to the map. Returns the object that had its key, whose
 * reference moves to the caller, or NULL. */
MUST_USE struct object *object_map_put(struct object_map *map, struct object *object);

/* Returns the object that was taken out, whose reference moves to the caller, or NULL. */
MUST_USE struct object *object_map_delete(struct object_map *map, struct bytes key);

/* Objects whose key sorts before `key`: the difference of two is the count of a range. O(log n). */
uint64_t object_map_rank(const struct object_map *map, struct bytes key);

/* Stand before the first object whose key is not before `key`. */
void object_map_seek(
    struct object_map_cursor *cursor, const struct object_map *map, struct bytes key);

/* The object at the cursor, which steps behind it; NULL at the end. The object is the map's. */
struct object *object_map_next(struct object_map_cursor *cursor);

/* To be called at each step by who uses object_map_ahead(): has the processor fetch the next node
 * in time. */
void object_map_expect(const struct object_map_cursor *cursor);

/* The object `distance` places behind the one at the cursor; NULL where it is too far to see. */
struct object *object_map_ahead(const struct object_map_cursor *cursor, unsigned distance);

/* Check everything that must hold of the nodes, in O(n); for tests. */
void object_map_verify(const struct object_map *map);

#endif
