/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Holds a rollback of several entries to its plan (decision 0212).
 *
 * Each entry is planned anew from the current state. The progress lists the steps and data losses
 * that were predicted, and which of them are done. The client carries it from request to request
 * as a text. It needs no signature: it only narrows a plan, which is then authorized as usual.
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

void rollback_progress_deinit(struct rollback_progress *progress);

/* The hash of a step's action and field paths. */
uint32_t rollback_progress_signature(struct tree *tree, const struct rollback_step *step);

/* Remove the steps that are done and, once the progress is fixed, those for objects outside the
 * prediction. The latter get a `keep` line, and an object that has changed again gets a
 * ROLLBACK_DIFFERS line. Call this before admission alters the steps. ERR_NO_MEMORY. */
MUST_USE enum err rollback_progress_filter(
    struct rollback_progress *progress, struct rollback *plan);

/* Add a predicted entry. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err rollback_progress_predict(
    struct rollback_progress *progress, const struct rollback *entry);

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
