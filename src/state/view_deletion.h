/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts the objects of one resource and namespace that have finalizers or are being deleted, from
 * the view's indexes, in O(log n).
 *
 * Thread   any: pure functions.
 */
#ifndef STATE_VIEW_DELETION_H
#define STATE_VIEW_DELETION_H

#include "state/view.h"

/* The property to count. Each value is the first byte of its index keys, and must not collide with
 * enum index_by. */
enum view_deletion_mark { VIEW_DELETION_FINALIZERS = 10, VIEW_DELETION_TIMESTAMP };

/* Return the index hash of the key's namespace, group and resource. Its name is ignored. */
static inline struct bytes view_deletion_scope(
    const struct object_key *key, uint8_t out_hash[INDEX_LABEL_SIZE])
{
    return index_label(key->namespace, key->group, key->resource, out_hash);
}

/* How many objects with the key's group, resource and namespace have the mark. */
uint64_t view_deletion_count(
    const struct view *view, const struct object_key *key, enum view_deletion_mark mark);

#endif
