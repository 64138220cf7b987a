/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the last point in time at which a deleted object still existed.
 *
 * Thread   as past.h.
 */
#ifndef HISTORY_QUERY_LAST_SEEN_H
#define HISTORY_QUERY_LAST_SEEN_H

#include "history/replay/past.h"

/*
 * The point in time just before the object with the encoded `key` was deleted or marked for
 * deletion. ERR_NOT_FOUND: the retained log has no change of it; ERR_EXISTS: its last change left
 * it alive; ERR_GONE: its deletion began before the log does. Other errors as past_changes().
 */
MUST_USE enum err last_seen_find(
    const struct past_log *log, struct bytes key, struct when *out_when);

#endif
