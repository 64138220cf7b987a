/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What is different between two moments, and who made it so.
 *
 *   {"items": [{"object": {...}, "change": "created" | "changed" | "deleted" | "replaced",
 *     "fields": [{"path": ..., "before": ..., "after": ..., "who": {...}}], "patch": [...]}]}
 *
 * As a plan, for another cluster that was the same at the first moment (docs/API.md), it has
 * "from", that revision, and of each object what it became as "document", null where it is gone.
 * Only what people and their tools have changed stands there.
 *
 * Objects stand in the order of their keys. One that was deleted and made again is "replaced". What
 * reactors make of others is left out without QUERY_ALL, and so is all status.
 */
#ifndef HISTORY_QUERY_QUERY_DIFF_H
#define HISTORY_QUERY_QUERY_DIFF_H

#include "history/query/query.h"

struct query_diff {
    struct past_scope scope;
    uint64_t after, to; /* The two moments: revisions; `to` 0: the last. */
    bool has_patch;     /* Each item that is "changed" has a JSON patch for clients. */
    bool is_plan;
};

/* Errors as past_changes(), query_compare(), ERR_TOO_BIG and ERR_NO_MEMORY. */
MUST_USE enum err query_diff_make(const struct history_query *history_query,
    const struct query_diff *diff, struct arena *arena, struct doc *out_answer);

#endif
