/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Objects whose immutable fields differ from the target. One entry deletes such an object, and a
 * later one recreates it. The log shows that a rollback to the same revision made the deletion, so
 * the second plan needs nothing from the first, and an interrupted replacement can be resumed.
 *
 * Thread   any: pure functions. An allocation failure sets `err` in the plan's tree.
 */
#ifndef HISTORY_ROLLBACK_PLAN_ROLLBACK_REPLACEMENT_H
#define HISTORY_ROLLBACK_PLAN_ROLLBACK_REPLACEMENT_H

#include "history/rollback/rollback.h"

struct issue;
struct rollback_planner;
struct rollback_subject;

/* Find what makes `desired` valid as a new object, but not as an update of `live`. The message is
 * empty if nothing does. Of `source`, only the arena and the meter are used. */
MUST_USE enum err rollback_replacement_issue(const struct rollback_source *source,
    const struct schema_kind *kind, const struct doc *live, const struct doc *desired,
    struct issue *out_issue);

/* The same as a text; empty if there is none. */
MUST_USE enum err rollback_replacement_reason(struct rollback_planner *planner,
    const struct rollback_subject *subject, const struct doc *desired, struct bytes *out_why);

/* Make `step` a replacement or refusal; its `why` names an immutable field. False: it is kept. */
bool rollback_replacement_choose(struct rollback_planner *planner,
    const struct rollback_subject *subject, const struct doc *target, struct rollback_step *step);

/* The version that an earlier entry has deleted in order to recreate the object; or NULL. */
const struct object *rollback_replacement_find(
    const struct rollback_planner *planner, const struct rollback_subject *subject);

/* Add the later changes of `replaced` to `was`. Returns why it cannot be recreated now, or NULL. */
const char *rollback_replacement_prepare(
    struct rollback_planner *planner, struct rollback_subject *subject);

/* Whether the subject was deleted along with a direct or indirect owner that is being replaced. */
bool rollback_replacement_has_owner(
    const struct rollback_planner *planner, const struct rollback_subject *subject);

/* Give such a dependent its last content. Its controller may have renewed a password in it. */
void rollback_replacement_take_last(
    const struct rollback_planner *planner, struct rollback_subject *subject);

#endif
