/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The scheduler: gives each pod that waits a node.
 *
 * It has one key. One pass reads what has changed of the nodes and of the counts of what is on
 * them, takes the pods that wait by priority and age, and gives each the best node that it finds
 * and no rule (rule.h) refuses, or writes into it why there is none. A command binds one pod, or a
 * batch of new ones. It expects them as they were, and since only the leader's one pass at a time
 * gives nodes, what a pass counted is what there is. A pod that fits nowhere may take the place of
 * less important ones (preemption.h): it waits for them to end, and the room is kept for it.
 *
 * Why it is as it is: docs/internals/decisions/0071-scheduler.md.
 *
 * Owner    nobody: a constant.
 * Limit    SCHEDULER_BATCH_MAX pods a pass, fewer in a large cluster (SCHEDULER_WORK_MAX), so that
 *          the first ones soon have their node and other reactors their turn; the next pass goes
 *          on.
 */
#ifndef CONTROLLERS_SCHEDULER_SCHEDULER_H
#define CONTROLLERS_SCHEDULER_SCHEDULER_H

#include "controllers/reactor.h"

#define SCHEDULER_NAME "default-scheduler"
#define SCHEDULER_LARGE_SIZE (128u << 10) /* Larger pods come after all others. */
#define SCHEDULER_BATCH_MAX 512
#define SCHEDULER_WORK_MAX (256u << 10) /* Nodes looked at, for all pods. */

/* Outcomes of decisions about pods: one has a node, or none suits it. */
extern const char scheduler_placed[], scheduler_refused[];

extern const struct reactor scheduler_reactor;

#endif
