/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Holds a rollback of several entries to its plan (decision 0212).
 *
 * Each entry is planned anew from the current state. The progress lists the steps and data losses
 * that were predicted, and which of them are done. The client carries it from request to request
 * as a text. It needs no signature: it only narrows a plan, which is then authorized as usual.
 *
 * Planning all that is left for each entry would take quadratic time. The progress therefore also
 * tells which entry a step belongs to, so that the planner can leave out the objects of the others.
 *
 * A step is identified by hashes of its key, action and changed field paths. Values are left out,
 * because UIDs and allocations differ between a prediction and the real run.
 *
 * Owner    the caller's storage. A zeroed struct is an empty prediction.
 * Thread   any: pure functions.
 * Limit    ROLLBACK_PROGRESS_ITEMS_MAX steps, deletions and data losses.
 */
#ifndef HISTORY_ROLLBACK_EXECUTION_ROLLBACK_PROGRESS_H
#define HISTORY_ROLLBACK_EXECUTION_ROLLBACK_PROGRESS_H

#include "base/buffer.h"
#include "history/rollback/rollback.h"

#define ROLLBACK_PROGRESS_ITEMS_MAX 100000u /* Their text fits into a request. */

struct rollback_progress {
    struct buffer items; /* Sorted. */
    bool is_fixed;       /* The prediction is over, and no step can be added. */
};

/* The objects that the plan of one entry reads. */
struct rollback_focus {
    const struct rollback_progress *progress;
    uint8_t entry;
    uint8_t namespaces[(UINT16_MAX + 1) / 8]; /* A bit for the hash of each. */
};

void rollback_progress_deinit(struct rollback_progress *progress);

/* The hash of a step's action and field paths. */
uint32_t rollback_progress_signature(struct tree *tree, const struct rollback_step *step);

/* Remove the steps that are done and, once the progress is fixed, those for objects outside the
 * prediction. The latter get a `keep` line, and an object that has changed again gets a
 * ROLLBACK_DIFFERS line. Call this before admission alters the steps. ERR_NO_MEMORY. */
MUST_USE enum err rollback_progress_filter(
    struct rollback_progress *progress, struct rollback *plan);

/* Add the predicted entry `number`. `is_focused`: it was planned with a focus. ERR_TOO_BIG,
 * ERR_NO_MEMORY. */
MUST_USE enum err rollback_progress_predict(struct rollback_progress *progress,
    const struct rollback *entry, uint8_t number, bool is_focused);

/* Fill the empty `schedule` with the parts of a divided plan, from the second on. The last gets no
 * focus, because it must find whatever else is left. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err rollback_progress_schedule(struct rollback_progress *schedule,
    const struct rollback *plan, const uint32_t *parts, uint32_t parts_count);

/* Set the focus to the next entry. False if that needs the plan of all that is left. */
bool rollback_progress_focus(
    const struct rollback_progress *progress, struct rollback_focus *out_focus);

/* Whether the planner leaves this object out. `focus` may be NULL. */
bool rollback_progress_omits(const struct rollback_focus *focus, const struct object *object);

/* Reduce a plan that was made with `focus` to the steps of its entry, and to their lines. False if
 * it lacks one of them, or has an unexpected step: the plan is then of no use. */
bool rollback_progress_narrow(const struct rollback_progress *progress,
    const struct rollback_focus *focus, struct rollback *plan);

/* Mark the steps of the focus' entry as done. */
void rollback_progress_end_focus(
    struct rollback_progress *schedule, const struct rollback_focus *focus);

/* End the prediction. All steps are then still to be done. */
void rollback_progress_fix(struct rollback_progress *progress);

/* The first step of `entry` that is not as predicted; NULL if all are. */
const struct rollback_step *rollback_progress_find_unplanned(
    const struct rollback_progress *progress, const struct rollback *entry);

/* A step of the filtered plan `rest` that would recreate an owner without a claim that was
 * predicted to return, because the volume is still on its way to the trash. Otherwise NULL. */
const struct rollback_step *rollback_progress_find_premature(
    const struct rollback_progress *progress, const struct rollback *rest);

/* Whether all data losses of `entry` were predicted. */
bool rollback_progress_covers_losses(
    const struct rollback_progress *progress, const struct rollback *entry);

/* The same for the objects that controllers would delete after `entry`. */
bool rollback_progress_covers_deletions(
    const struct rollback_progress *progress, const struct rollback *entry);

/* Whether a namespace or CRD that `entry` deletes has an object in `latest` that is newer than the
 * state `seen`. Events and objects with a controller do not count. */
bool rollback_progress_has_unseen_content(
    const struct rollback *entry, const struct view *seen, const struct view *latest);

/* Mark the steps of a committed entry as done, and remove its `keep` lines that are not new. Only
 * the last entry has ROLLBACK_DIFFERS lines afterwards. */
void rollback_progress_commit(
    struct rollback_progress *progress, struct rollback *entry, bool is_last);

/* The number of steps that are still to be done. */
uint32_t rollback_progress_remaining(const struct rollback_progress *progress);

/* A plan ID that covers both `first_id` and all predicted steps. Empty if memory runs out. */
struct bytes rollback_progress_plan_id(
    const struct rollback_progress *progress, struct bytes first_id, struct arena *arena);

/* The text of a fixed progress. Empty if memory runs out. */
struct bytes rollback_progress_encode(
    const struct rollback_progress *progress, struct arena *arena);

/* Read that text into a zeroed `progress`. ERR_MALFORMED, ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err rollback_progress_decode(struct bytes text, struct rollback_progress *progress);

#endif
