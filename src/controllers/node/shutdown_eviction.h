/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The part of the node controller that deletes pods from a node whose agent is shutting down, so
 * that their controllers replace them at once. A pod stays if it would lose data, or if no other
 * node could run it (docs/internals/decisions/0130-node-shutdown-and-addresses.md).
 *
 * Thread   any: pure functions.
 */
#ifndef CONTROLLERS_NODE_SHUTDOWN_EVICTION_H
#define CONTROLLERS_NODE_SHUTDOWN_EVICTION_H

#include "controllers/reactor.h"

/* The resource of its keys, which have the names of nodes. */
#define SHUTDOWN_EVICTION_RESOURCE "shutdowns"

/* Enqueue the node's key if this change of a node or pod may need a deletion. */
void shutdown_eviction_on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch);

/* Errors are those of reactor.react(). */
MUST_USE enum err shutdown_eviction_reconcile(
    const struct reactor_input *input, struct bytes node_name, struct reaction *out_reaction);

#endif
