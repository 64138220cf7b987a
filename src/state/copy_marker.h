/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The object that marks the state of a read-only copy (server/copy/history_copy.h). It exists only
 * in memory. Its body is a map with "message", which says where the copy ends, and that "time" in
 * milliseconds.
 *
 * Thread   any: pure functions.
 */
#ifndef STATE_COPY_MARKER_H
#define STATE_COPY_MARKER_H

#include "state/view.h"

static inline struct object_key copy_marker_key(void)
{
    return object_key_of("reckon.dev", "historycopies", "", "current");
}

/* NULL unless the view belongs to a read-only copy. */
static inline const struct object *copy_marker_find(const struct view *view)
{
    const struct object_key key = copy_marker_key();

    return view_get(view, &key);
}

#endif
