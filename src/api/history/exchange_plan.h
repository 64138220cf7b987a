/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A plan: what `reckon diff -o plan` says that a fork has become, to be done here. To the course
 * (history/rollback/rollback.h) it is a way back: from this cluster as of the moment when both were
 * the same to one that nobody here has seen.
 *
 * Owner    documents belong to the exchange's arena; only the files exchange*.c include this.
 * Thread   the front's thread.
 */
#ifndef API_HISTORY_EXCHANGE_PLAN_H
#define API_HISTORY_EXCHANGE_PLAN_H

#include "api/exchange_impl.h"
#include "history/rollback/rollback.h"

/* The objects that a plan is about, as a request for a way back names them; null where it is none.
 * Errors stick in the tree. */
struct doc exchange_plan_objects(struct tree *tree, const struct doc *plan);

/* The state that the plan leads to from exchange->view, which is that of its beginning, with a
 * reference for the caller. `scopes`, one for each item, lose those that come with their namespace.
 * False: it cannot be had, which was answered. */
bool exchange_plan_view(struct exchange *exchange, const struct doc *plan,
    struct rollback_scope **scopes, struct view **out_view);

/* Whether `rollback`, from exchange->view on, does all of the plan, and undoes nothing that others
 * have done here since; false: 409 names what is in its way. */
bool exchange_plan_check(
    struct exchange *exchange, const struct doc *plan, const struct rollback *rollback);

#endif
