/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Authorization of reads of past states. Every route that returns anything older than the current
 * state asks past_access_min_revision(): /at, exact and continued lists, watches from a revision,
 * and the history queries. tests/history/tenants_test.py tries all routes.
 *
 * The user's current permissions apply, with two restrictions:
 * - A namespace name can pass to another tenant. Permissions in a namespace reach back only to its
 *   creation; older states require the permission in all namespaces.
 * - Lists and watches need no history permission, so for Secrets they reach back only five minutes,
 *   as on Kubernetes, unless the user may also read /at (the role reckon:past).
 *
 * Thread   the API I/O thread.
 */
#ifndef API_HISTORY_PAST_ACCESS_H
#define API_HISTORY_PAST_ACCESS_H

#include "api/exchange_impl.h"

/* The oldest revision at which the user may read objects of `kind` in `namespace` (empty for all)
 * with `verb`. The caller has checked that the user may do so now. `then` is the state to be read,
 * or NULL for a range of revisions. It is used to recognize a namespace that was deleted and
 * restored with the same uid. */
uint64_t past_access_min_revision(struct exchange *exchange, const struct schema_kind *kind,
    const char *verb, struct bytes namespace, const struct view *then);

/* Whether the namespace `name` of the state `then` has been deleted since, so that only permissions
 * in all namespaces count for its objects. Rollback asks this for each step of a plan. */
bool past_access_is_former_namespace(
    const struct exchange *exchange, const struct view *then, struct bytes name);

/* The namespace in which the request is authorized. For a Namespace object, that is its own
 * name. */
struct bytes past_access_namespace(const struct exchange *exchange);

/* Whether the request's own route may be read as of `revision`. */
bool past_access_allows(struct exchange *exchange, uint64_t revision, const struct view *then);

/* Whether the request is not limited to a namespace, or the user may read its resource in all
 * namespaces. */
bool past_access_is_cluster_wide(struct exchange *exchange);

/* The name under which the request's history queries are queued (server/history/past_host.h). The
 * service accounts of a namespace share one, because a tenant can create any number of them. */
struct bytes past_access_queue(const struct exchange *exchange);

#endif
