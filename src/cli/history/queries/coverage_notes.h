/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prints on standard error what an answer could not cover, in the server's words
 * (history/coverage/coverage.h).
 *
 * Thread   one.
 */
#ifndef CLI_HISTORY_QUERIES_COVERAGE_NOTES_H
#define CLI_HISTORY_QUERIES_COVERAGE_NOTES_H

#include "history/coverage/coverage.h"

/* The Omissions of the answer to a query or report; NULL if there are none. */
const struct doc *coverage_notes_of(const struct doc *answer);

/* Whether the answer lacks a part for this reason, such as "retention"; NULL: for any. */
bool coverage_notes_has(const struct doc *answer, const char *reason);

/* Warn of each Omission but a limit, for which each command names its own flag. Accepts NULL. */
void coverage_notes_print(const struct doc *omissions);

/* The same for a whole answer. */
void coverage_notes_print_answer(const struct doc *answer);

/* Add to the last `page` of a history what only an `earlier` one lacked. */
void coverage_notes_merge(struct tree *tree, const struct doc *earlier, struct doc *page);

/* Warn that the requested entries before `first` are left out. */
void coverage_notes_print_entries(uint64_t first);

#endif
