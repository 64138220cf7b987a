/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A remark: an entry of kind 5 without operations, whose origin says something about states of the
 * past: a fix or a blot (state/origin.h). Servers of earlier versions pass over it.
 *
 * Owner    what is read points into the body.
 * Thread   any: pure functions.
 */
#ifndef HISTORY_REPLAY_MARKER_H
#define HISTORY_REPLAY_MARKER_H

#include "log/archive.h"
#include "state/origin.h"

#define MARKER_SERVER                                                                              \
    "system:reckon" /* The user as which servers write: fixes are theirs alone.                    \
                     */

/* Append its body, without the log's salt. Errors as origin_encode(). */
MUST_USE enum err marker_encode(const struct origin *origin, struct buffer *out);

/* Whether an entry of `kind` with `body`, which is without its salt, is one. */
bool marker_of(uint32_t kind, struct bytes body, struct origin *out_origin);

/* The same of a kept entry. */
bool marker_of_entry(const struct archive_entry *entry, struct origin *out_origin);

#endif
