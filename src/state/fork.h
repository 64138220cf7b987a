/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A fork: a cluster that began with the state that another one had, and is there to try things.
 *
 * The state of a fork has one object that no other cluster has, `reckon.dev/forks/origin`, which
 * says whose state it was and as of when (docs/internals/formats/fork.md). What only forks do, and
 * what they must not do, follows from it.
 *
 * Owner    decoded texts point into the bytes they were decoded from.
 * Thread   any: pure functions.
 */
#ifndef STATE_FORK_H
#define STATE_FORK_H

#include "base/buffer.h"
#include "state/view.h"

#define FORK_GROUP "reckon.dev"
#define FORK_RESOURCE "forks"
#define FORK_NAME "origin"
#define FORK_CLUSTER_MAX 253

/* Where a fork comes from. */
struct fork_origin {
    struct bytes cluster; /* What people call the other cluster. */
    uint64_t revision;    /* The last one in the state that it began with, */
    uint64_t time_ms;     /* and its time, since 1970. */
};

/* Append the object's body. ERR_NO_MEMORY, ERR_TOO_BIG. */
MUST_USE enum err fork_encode(const struct fork_origin *origin, struct buffer *out);

/* ERR_MALFORMED. Ignores what later versions add. */
MUST_USE enum err fork_decode(struct bytes body, struct fork_origin *out_origin);

/* What machines call the fork, "fork-of-shop-at-4703": letters, digits and "-". */
#define FORK_TITLE_MAX 96
void fork_title(const struct fork_origin *origin, char out_title[FORK_TITLE_MAX]);

/* Whether the view is that of a fork, and then where that comes from: texts live as long as the
 * view. `out_origin` may be NULL. */
bool view_is_fork(const struct view *view, struct fork_origin *out_origin);

#endif
