/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The fields and new objects that a rollback leaves to operators. rollback_retired.h has the
 * objects that they deleted.
 *
 * Owner    documents and texts belong to the plan's arena.
 * Thread   as rollback_plan().
 */
#ifndef HISTORY_ROLLBACK_PLAN_ROLLBACK_OPERATORS_H
#define HISTORY_ROLLBACK_PLAN_ROLLBACK_OPERATORS_H

#include "history/rollback/rollback.h"

struct rollback_planner;
struct rollback_subject;

/* Whether any field of the object may be left to an operator, other than to a queue. */
bool rollback_operators_may_keep(
    const struct rollback_planner *planner, const struct rollback_subject *subject);

/* Whether its creation or deletion may be left to one. */
bool rollback_operators_may_keep_whole(
    const struct rollback_planner *planner, const struct rollback_subject *subject);

/* The reason that a plan gives for that. */
struct bytes rollback_operators_explain(struct tree *tree, struct bytes manager);

/* Give the fields of `target` their values in `latest` if only an operator has set them, and it
 * wrote the object before the target revision too. The step gets a note. */
void rollback_operators_keep_renewed(struct rollback_planner *planner,
    const struct rollback_subject *subject, const struct doc *latest, struct doc *target,
    struct rollback_step *step);

/* The same for an existing object, which also keeps what a queue has decided, and the fields that
 * another operator has added. */
void rollback_operators_keep_fields(struct rollback_planner *planner,
    const struct rollback_subject *subject, struct doc *target, struct rollback_step *step);

/* Why a new object stays that only an operator has written. Empty for any other. */
struct bytes rollback_operators_keep_new(
    struct rollback_planner *planner, const struct rollback_subject *subject);

/* Whether `manager` has also written the object's status, which no pipeline does. */
bool rollback_operators_has_status(const struct doc *object, struct bytes manager);

#endif
