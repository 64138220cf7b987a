/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The releases (history/releases/release_finder.h) that one query names, or is limited to.
 *
 * Owner    the caller's storage, zeroed except for `finder.query` and `namespace`. It is reached
 *          through `history_query.releases`; where that is NULL, no change has a release.
 * Thread   as query.h.
 * Errors   the first one stays in `err`, which the owner must check after the query.
 */
#ifndef HISTORY_QUERY_QUERY_RELEASES_H
#define HISTORY_QUERY_QUERY_RELEASES_H

#include "history/releases/release_finder.h"

/* The subject of the statement that a release is truncated (history/coverage/coverage_start.h). */
#define QUERY_RELEASES_START "the start of a release is "

struct query_releases {
    struct release_finder finder;
    struct bytes namespace;     /* The query's, which the titles of Helm releases omit. */
    const struct release *only; /* NULL: the query is not limited to one. */
    bool has_summary; /* The answer lists or counts objects of a release in all namespaces. */
    enum err err;
    uint64_t last_revision; /* Private: the change that `last` belongs to. */
    struct release_membership last;
};

void query_releases_deinit(struct query_releases *releases);

struct release_membership query_releases_find(
    const struct history_query *query, const struct past_change *change);

/* Whether a query that may be limited to a release lists the change. Bookkeeping is then left out,
 * so that Helm's values never appear. */
bool query_releases_selects(const struct history_query *query, const struct past_change *change);

/* Set "release" in the change's `who`, if it has one. */
void query_releases_name(const struct history_query *query, struct tree *tree,
    const struct past_change *change, struct doc *who);

/* The release's id, and a title that is valid in the query's namespace. */
struct doc query_releases_identify(
    const struct history_query *query, struct tree *tree, const struct release *release);

/* As release_describe(), with such a title. */
struct doc query_releases_describe(
    const struct history_query *query, struct tree *tree, const struct release *release);

#endif
