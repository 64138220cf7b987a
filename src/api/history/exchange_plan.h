/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Applies a fork's plan, the output of `reckon diff -o plan`. The rollback planner
 * (history/rollback/rollback.h) treats it as a rollback whose target state is the fork's base state
 * plus the plan's objects. The plan is untrusted: it cannot choose uids or creation times.
 *
 * Owner    documents belong to the exchange's arena; only the files exchange*.c include this.
 * Thread   the API I/O thread.
 */
#ifndef API_HISTORY_EXCHANGE_PLAN_H
#define API_HISTORY_EXCHANGE_PLAN_H

#include "api/exchange_impl.h"
#include "history/rollback/rollback.h"

/* Convert the plan `given` to the "objects" array of a rollback request; returns null if it is not
 * a plan. `out_plan` gets the plan without the IPAddresses that the fork allocated. Errors are
 * recorded in the tree. */
struct doc exchange_plan_objects(struct tree *tree, const struct doc *given, struct doc *out_plan);

/* Build the target state from the base state in exchange->view; the caller gets a reference.
 * `scopes` has one entry per item; those inside a new namespace are unlinked, because the namespace
 * includes them. False: an error response was sent. */
bool exchange_plan_view(struct exchange *exchange, const struct doc *plan,
    struct rollback_scope **scopes, struct view **out_view);

/* Check that `rollback` applies the whole plan to exchange->view and reverts no change made in this
 * cluster since the fork. False: a 409 naming the conflict was sent, or a 403 for the deletion of a
 * system object. */
bool exchange_plan_check(
    struct exchange *exchange, const struct doc *plan, const struct rollback *rollback);

#endif
