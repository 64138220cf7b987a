/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The replica counts of autoscaled workloads.
 *
 * Owner    results belong to the planner.
 * Thread   any: pure functions.
 */
#ifndef HISTORY_ROLLBACK_KINDS_ROLLBACK_REPLICAS_H
#define HISTORY_ROLLBACK_KINDS_ROLLBACK_REPLICAS_H

#include "history/rollback/rollback.h"

struct rollback_planner;
struct rollback_subject;

/* An autoscaled workload keeps its replica count. */
void rollback_replicas_keep(struct rollback_planner *planner,
    const struct rollback_subject *subject, struct doc *target, struct rollback_step *step);

/* An operator's changes stay, but not the count that it has set for an autoscaler which the plan
 * deletes. Take the count of `subject->was` from `target`, which lacks those changes. */
void rollback_replicas_take_back(
    struct rollback_planner *planner, struct rollback_subject *subject, const struct doc *target);

/* A recreated workload gets no more replicas than its autoscaler allows. */
void rollback_replicas_limit(struct rollback_planner *planner,
    const struct rollback_subject *subject, struct rollback_step *step);

/* A plan that deletes an autoscaler restores the count that it had set, or warns that it stays. */
MUST_USE enum err rollback_replicas_review(struct rollback_planner *planner);

#endif
