/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Applies a rollback plan to a private copy of the state and runs the real controllers on it until
 * they have nothing left to do. Nothing reaches the log.
 *
 * The simulation is optimistic, because a rollout or scale-down that is blocked now continues when
 * its pods recover: every pod becomes ready, every terminating pod ends, and external finalizers
 * are removed, those of Argo CD and Flux after the deletion of their release. Jobs never finish,
 * CronJobs see no time pass, and autoscalers have no metrics.
 *
 * Failed nodes return last. The state before that shows what a plan achieves without them, and the
 * settled state what it can still destroy.
 *
 * Owner    create/destroy.
 * Thread   one at a time. The result is a pure function of the input.
 * Limit    ROLLBACK_SIMULATION_RECONCILES_MAX reconciles and ROLLBACK_SIMULATION_BYTES_MAX bytes of
 *          additional objects. At a limit the outcome is marked incomplete.
 */
#ifndef HISTORY_ROLLBACK_PREDICTION_ROLLBACK_SIMULATION_H
#define HISTORY_ROLLBACK_PREDICTION_ROLLBACK_SIMULATION_H

#include "state/command.h"
#include "state/view.h"
#include "writer/secret.h"

#define ROLLBACK_SIMULATION_RECONCILES_MAX 1000000u
#define ROLLBACK_SIMULATION_BYTES_MAX (64 << 20)

struct reactor;
struct rollback_simulation;

/* Everything here belongs to the simulation. */
struct rollback_outcome {
    struct view *before;       /* The current state. */
    struct view *planned;      /* Right after the plan's log entry. */
    struct view *stalled;      /* Before failed nodes returned; NULL if a limit came first. */
    struct view *settled;      /* When the controllers stopped. */
    struct object_map changed; /* The last version of every object that was created or changed. */
    struct object_map unscheduled; /* Pods that found no node, as they were while they waited. */
    /* For each owner with a FailedCreate event, a pseudo-object whose body is the last message. */
    struct object_map refusals;
    bool is_complete; /* The controllers had nothing left to do. */
};

/* Stand in for the ready nodes and external controllers, and for the other nodes. */
extern const struct reactor rollback_simulation_node, rollback_simulation_failed_node;

/* Whether the pod's node is in `view`, and reports that it is not ready or has stopped reporting.
 */
bool rollback_simulation_is_on_failed_node(const struct view *view, const struct object *pod);

/* Stands in for the deletions of Argo CD and Flux. */
extern const struct reactor rollback_simulation_gitops;

/* Apply the plan's operations to a copy of `now`. ERR_NO_MEMORY, ERR_TOO_BIG; errors of
 * state_apply(). */
MUST_USE enum err rollback_simulation_create(struct view *now, const struct operation *operations,
    uint32_t count, uint64_t now_ms, struct rollback_simulation **out_simulation);

/* Let admission policies read encrypted objects. Call this before the first step. */
void rollback_simulation_set_decrypter(
    struct rollback_simulation *simulation, struct secret_decrypter decrypter);

/* Free `*simulation`, which may be NULL, and set it to NULL. */
void rollback_simulation_destroy(struct rollback_simulation **simulation);

/* Run a bounded number of reconciles. Returns whether there is more to do. */
bool rollback_simulation_step(struct rollback_simulation *simulation);

/* The outcome so far. */
const struct rollback_outcome *rollback_simulation_outcome(struct rollback_simulation *simulation);

#endif
