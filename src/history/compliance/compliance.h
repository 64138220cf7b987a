/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Queries for auditors: who had a permission, who read a Secret, where an image ran, and which
 * changes were not made by given identities. docs/reference/history-api.md describes the results.
 *
 * Owner    results belong to the arena.
 * Thread   as for point-in-time reads (history/replay/past.h).
 * Limit    COMPLIANCE_ROWS_MAX rows, and QUERY_HISTORY_MAX changes.
 * Promise  a result beyond a limit is an error, and is never cut short. A result states in
 *          "omitted" what it leaves out by design.
 */
#ifndef HISTORY_COMPLIANCE_COMPLIANCE_H
#define HISTORY_COMPLIANCE_COMPLIANCE_H

#include "history/coverage/coverage.h"
#include "history/query/query_question.h"
#include "writer/view_rbac.h"

#define COMPLIANCE_ROWS_MAX 50000

/* The action that a who-can query asks about. ERR_INVALID names an unknown verb or resource. */
MUST_USE enum err compliance_read_action(const struct query_question *question,
    const struct view *types, struct rbac_action *out_action, struct error *error);

/* Whether an image reference or ID is the `wanted` repository, repository and tag, or digest. A
 * digest may be abbreviated. A repository without a registry matches the end of any path. */
bool compliance_image_matches(struct bytes wanted, struct bytes reference);

/*
 * Run a query with the verb QUERY_WHO_CAN, QUERY_READS, QUERY_IMAGES or QUERY_CHANGES. It tells the
 * query's coverage what it could not see, and uses that arena. ERR_INVALID, ERR_NOT_FOUND,
 * ERR_FORBIDDEN and ERR_TOO_BIG come with a message; other errors as past_changes().
 */
MUST_USE enum err compliance_run(const struct query_question *question,
    const struct history_query *history_query, const struct query_subject *subject,
    const struct coverage_period *period, struct doc *out_result, struct error *error);

#endif
