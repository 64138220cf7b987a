/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lookups of objects with a constant key, which nearly every request repeats.
 *
 * Thread   any, like the other reads of a view.
 */
#ifndef STATE_VIEW_ENCODED_H
#define STATE_VIEW_ENCODED_H

#include "state/view.h"

/* What object_key_encode() returns for a cluster-scoped object. The arguments are string literals.
 */
#define VIEW_CLUSTER_KEY(group, resource, name)                                                    \
    bytes_of(group "\0" resource "\0\0" name, sizeof(group "\0" resource "\0\0" name) - 1)

/* Like view_get(), for a key that is already encoded. */
struct object *view_get_encoded(const struct view *view, struct bytes key);

#endif
