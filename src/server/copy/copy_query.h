/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs a history query on a read-only copy. A list or report is joined from all parts in its
 * period. Any other query is answered by the part in which its period ends. The answer's coverage
 * names the gaps and restores in the period, and the end of the copy.
 *
 * Thread   as query_question_run().
 */
#ifndef SERVER_COPY_COPY_QUERY_H
#define SERVER_COPY_COPY_QUERY_H

#include "history/query/query_question.h"
#include "server/copy/history_copy.h"

/* As query_question_run(), but the query's log is ignored. Its `types` are those of the newest
 * part, or NULL. */
MUST_USE enum err copy_query_run(const struct history_copy *copy,
    const struct query_question *question, const struct history_query *history_query,
    uint64_t now_ms, struct arena *arena, struct doc *out_result, struct error *error);

#endif
