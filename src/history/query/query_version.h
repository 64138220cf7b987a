/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads one version of one object for a query, also if no retained entry has changed it.
 *
 * Thread   as query.h.
 */
#ifndef HISTORY_QUERY_QUERY_VERSION_H
#define HISTORY_QUERY_QUERY_VERSION_H

#include "history/query/query.h"

/*
 * The object with the encoded `key` as of `revision` (0: now), with a reference for the caller. A
 * purge may have left only a part of it. ERR_NOT_FOUND: there is none that the user may see. Other
 * errors as past_view().
 */
MUST_USE enum err query_version_find(const struct history_query *query, struct bytes key,
    uint64_t revision, struct object **out_object);

#endif
