/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The history query: who changed what in an object or a namespace, newest first.
 *
 *   {"items": [{"object": {...}, "change": "changed", "fields": [...], "who": {...}}],
 *     "more": true}
 *
 * query.h and diff_doc() describe the parts. "more" means that older changes exist.
 */
#ifndef HISTORY_QUERY_QUERY_HISTORY_H
#define HISTORY_QUERY_QUERY_HISTORY_H

#include "history/query/query.h"

#define QUERY_HISTORY_MAX 10000

struct query_history {
    struct past_scope scope;
    uint64_t after, to;   /* As in past_walk. */
    struct bytes user;    /* Only changes by this user; empty: by all. */
    struct bytes session; /* Only changes by one kubectl command. */
    uint32_t count_max;   /* From 1 to QUERY_HISTORY_MAX. */
};

/* Errors as past_changes(), query_compare(), ERR_TOO_BIG and ERR_NO_MEMORY. */
MUST_USE enum err query_history_run(const struct history_query *history_query,
    const struct query_history *history, struct arena *arena, struct doc *out_result);

#endif
