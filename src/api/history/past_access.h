/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Authorization of reads of past states. tests/history/tenants_test.py tries all routes.
 *
 * The user's current permissions apply, with two restrictions:
 * - A namespace name can pass to another tenant. Permissions in a namespace reach back only to its
 *   creation; older states require the permission in all namespaces. /at, exact and continued
 *   lists, watches from a revision and the history queries ask past_access_min_revision().
 * - Lists, watches, rollbacks and forks do not need the role reckon:past. Without it they reach
 *   back five minutes, as on Kubernetes. A watch that has missed nothing resumes at any revision.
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

/* Whether the state at `revision` passes the second restriction. */
bool past_access_reaches(struct exchange *exchange, uint64_t revision);

/* Answer 403, after that has returned false. */
void past_access_refuse(struct exchange *exchange);

/* A watch may resume at any revision, but must end before a change that this is true of. Ask before
 * applying its label selector, which could otherwise probe for old labels. */
bool past_access_hides_change(struct exchange *exchange, const struct change *change);

/* Whether the watch cache has such a change of the watched objects after the watch's cursor. */
typedef bool (*past_access_filter_fn)(const struct exchange *exchange, const struct change *change);
bool past_access_hides_cached_change(struct exchange *exchange, past_access_filter_fn is_watched);

/* Call for each batch of the feed. What a server applies late, because it was down or has just
 * joined, must not count as recent. */
void past_access_note_batch(struct exchange_shared *shared, const struct feed_batch *batch);

/* Whether the namespace `name` of the state `then` has been deleted since, so that only permissions
 * in all namespaces count for its objects. Rollback asks this for each step of a plan. */
bool past_access_is_former_namespace(
    const struct exchange *exchange, const struct view *then, struct bytes name);

/* The namespace in which the request is authorized. For a Namespace object, that is its own
 * name. */
struct bytes past_access_namespace(const struct exchange *exchange);

/* Whether the request's own route passes the first restriction as of `revision`. */
bool past_access_allows(struct exchange *exchange, uint64_t revision, const struct view *then);

/* Whether the request is not limited to a namespace, or the user may read its resource in all
 * namespaces. */
bool past_access_is_cluster_wide(struct exchange *exchange);

/* Whether the change deletes the namespace to which a watch is confined. The name may now pass to
 * another tenant, whose objects this watch must not deliver. */
bool past_access_ends_watch(const struct exchange *exchange, const struct change *change);

/* The name under which the request's history queries are queued (server/history/past_host.h). The
 * service accounts of a namespace share one, because a tenant can create any number of them. */
struct bytes past_access_queue(const struct exchange *exchange);
struct bytes past_access_queue_of(struct bytes user);

#endif
