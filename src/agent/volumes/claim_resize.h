/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The node's part in the status of a claim whose volume is expanded (Kubernetes, "Recovering from
 * failure when expanding volumes"). The patches are strategic merge patches.
 *
 * Owner    results are in the tree's arena, and point into the arguments.
 * Thread   any, except for claim_resize_tell_done().
 */
#ifndef AGENT_VOLUMES_CLAIM_RESIZE_H
#define AGENT_VOLUMES_CLAIM_RESIZE_H

#include "schema/tree.h"

struct event_recorder;

/* Whether the claim waits for a node to expand its volume. */
bool claim_resize_is_pending(const struct doc *claim);

/* The patch that marks the expansion as in progress, or null if the claim needs none. It applies
 * only to this version of the claim, so that it cannot overwrite the result. */
struct doc claim_resize_started(struct tree *tree, const struct doc *claim);

/* The patch after the volume has reached the capacity of the PersistentVolume `volume`. */
struct doc claim_resize_done(struct tree *tree, const struct doc *claim, const struct doc *volume);

/* The patch after a failed attempt, at the wall-clock time `now_ms`. */
struct doc claim_resize_failed(struct tree *tree, const struct doc *claim, bool is_infeasible,
    const char *cause, uint64_t now_ms);

/* Write the Events of a finished expansion. Accepts a NULL recorder. Loop thread. */
void claim_resize_tell_done(
    struct event_recorder *recorder, const struct doc *claim, const struct doc *pod);

#endif
