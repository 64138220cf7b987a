/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The part of the node controller that gives unready nodes their NoExecute taint, which starts the
 * eviction of their pods. It has the defaults of Kubernetes ("Nodes", "Rate limits on eviction"):
 * when many nodes fail at once, the likely cause is their connection to the servers, and their pods
 * still run.
 *
 * It reconciles all nodes under one key. Its only state is the timeAdded of the taints.
 *
 * Thread   any: pure functions.
 */
#ifndef CONTROLLERS_NODE_EVICTION_RATE_H
#define CONTROLLERS_NODE_EVICTION_RATE_H

#include "controllers/reactor.h"

#define TAINT_NOT_READY "node.kubernetes.io/not-ready"
#define TAINT_UNREACHABLE "node.kubernetes.io/unreachable"

/* Enqueue the key if this change of a node may need a taint. */
void eviction_rate_on_change(const struct change *change, struct reactor_touch *touch);

/* The NoExecute taint that the node has for being unready or unreachable, or NULL. */
const struct doc *eviction_rate_find_taint(const struct doc *node);

/* Reconcile the key. Errors are those of reactor.react(). */
MUST_USE enum err eviction_rate_reconcile(
    const struct reactor_input *input, struct reaction *out_reaction);

#endif
