/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Queries hide Endpoints and EndpointSlices by default, because they follow every change of a pod.
 * What a person writes to them redirects traffic, and is shown.
 *
 * Thread   any: pure functions.
 */
#ifndef HISTORY_QUERY_ENDPOINT_EDITS_H
#define HISTORY_QUERY_ENDPOINT_EDITS_H

#include "history/query/query.h"

struct endpoint_scopes {
    struct object_key_range ranges[2];
    struct past_scope scopes[2];
};

/* Make `scope` leave out Events and Leases, but not endpoints, without losing the help of the log
 * index. It then points to `endpoints`. */
void endpoint_edits_include(struct past_scope *scope, struct endpoint_scopes *endpoints);

/* Whether the encoded key is that of Endpoints or an EndpointSlice. */
bool endpoint_edits_has_key(struct bytes key);

/* Like query_is_visible(), but endpoints are not hidden. */
bool endpoint_edits_is_visible(
    const struct history_query *history_query, const struct past_change *change);

#endif
