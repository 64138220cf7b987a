/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The blame query: finds who set each field of an object, that is, the newest version that gave the
 * field its current value.
 *
 *   {"object": {...}, "items": [{"path": "spec.replicas", "value": 2, "who": {...}}]}
 *
 * A text or a list without keys also has "lines", with the author of each line or item.
 *
 * If an admission webhook or policy set the field, "who" also has "webhook" or "policy": its name.
 * For a field that was set before the oldest retained entry, "who" has the bounds "before" and
 * "beforeTime", and its field manager as "user". A deleted object is shown as it last was, and
 * "deleted" says who deleted it.
 */
#ifndef HISTORY_QUERY_QUERY_BLAME_H
#define HISTORY_QUERY_QUERY_BLAME_H

#include "history/query/query.h"

/*
 * Blame the object with this encoded key as of revision `to` (0: now). ERR_NOT_FOUND: the retained
 * log has no trace of it. Other errors as past_changes(), query_compare(), ERR_TOO_BIG and
 * ERR_NO_MEMORY.
 */
MUST_USE enum err query_blame_run(const struct history_query *history_query, struct bytes key,
    uint64_t to, struct arena *arena, struct doc *out_result);

#endif
