/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Why an object is as it is: the entry that made it so, the one that led to that, and so on.
 *
 *   {"steps": [{"object": {...}, "change": "created", "fields": [...], "who": {...},
 *     "end": "request"}]}
 *
 * A reactor's decision leads on to the entries that it names as its causes; where a new leader
 * looked at everything, and where a node reports, to the version that was there before. The chain
 * ends with the request of a person or program ("request"), with what a node or a reactor did by
 * itself ("report", "time"), where nothing older is kept ("kept"), or where the asker may not know
 * of it ("hidden").
 *
 * Promise  every chain ends: each step is older than the one before.
 */
#ifndef HISTORY_QUERY_QUERY_WHY_H
#define HISTORY_QUERY_QUERY_WHY_H

#include "history/query/query.h"

#define QUERY_WHY_MAX 1000

/* Begin with the newest change of the object with this encoded key up to revision `to` (0: the
 * last); what only reports its status is no such change without QUERY_ALL, which also follows all
 * causes and not only the newest. ERR_NOT_FOUND: nothing kept says anything of it. Errors as
 * past_changes(), query_compare(), ERR_TOO_BIG and ERR_NO_MEMORY. */
MUST_USE enum err query_why_make(const struct history_query *history_query, struct bytes key,
    uint64_t to, struct arena *arena, struct doc *out_answer);

#endif
