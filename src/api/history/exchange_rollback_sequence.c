/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A rollback of several entries (docs/internals/decisions/0212-rollback-in-parts.md). One request
 * predicts all entries. Each later request commits one, and checks it against that prediction.
 */
#include "api/history/exchange_rollback_impl.h"

#include "api/errors/exchange_errors.h"
#include "api/history/exchange_rollback_authors.h"
#include "base/text.h"
#include "base/try.h"
#include "history/rollback/kinds/rollback_swap.h"
#include "history/rollback/plan/rollback_parts.h"
#include "schema/history/history_field.h"
#include "state/object_peek.h"

static bool check(struct exchange *exchange, enum err err)
{
    if (err != ERR_OK) {
        exchange_rollback_fail(exchange, err);
    }
    return err == ERR_OK;
}

bool exchange_rollback_find_plan_id(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;

    return check(exchange,
        rollback_plan_id(&rollback->plan, view_stat(rollback->now)->revision, &rollback->found_id));
}

/* A plan ID is REVISION-HASH. Only the hashes are compared, because unrelated writes advance the
 * revision. */
bool exchange_rollback_check_plan_id(struct exchange *exchange)
{
    const struct exchange_rollback *rollback = exchange->past.back.rollback;
    struct bytes expected = rollback->plan_id, found = rollback->found_id, revision = {0}, own;
    uint64_t since = UINT64_MAX;

    if (expected.size == 0 || rollback->part.has_step != NULL ||
        (text_next(&expected, '-', &revision) && text_next(&found, '-', &own) &&
            bytes_are_equal(expected, found))) {
        return true;
    }
    return exchange_rollback_fail_busy(exchange, NULL,
        text_read_uint(revision, &since) ? since : UINT64_MAX,
        text_format(&exchange->arena,
            "nothing was changed: plan %.*s is out of date; repeat the dry run",
            TEXT_OF(rollback->plan_id)));
}

/* The first entry needs the very plan that the user has seen. The progress covers no values. */
static bool check_first_plan(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    struct exchange_rollback_prediction *prediction = &rollback->prediction;
    const bool is_committing = rollback->stage == STAGE_COMMITTING;

    if (is_committing ? rollback->plan_id.size == 0 : prediction->first_id.size > 0) {
        return true;
    }
    if (!exchange_rollback_find_plan_id(exchange)) {
        return false;
    }
    if (is_committing) {
        return exchange_rollback_check_plan_id(exchange);
    }
    prediction->first_id =
        text_format(&prediction->sequence.arena, "%.*s", TEXT_OF(rollback->found_id));
    return check(exchange, prediction->first_id.size > 0 ? ERR_OK : ERR_NO_MEMORY);
}

enum err exchange_rollback_plan_next(
    struct exchange *exchange, const struct rollback_source *source)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    const struct arena_mark mark = arena_mark(&exchange->arena);
    struct rollback_source focused = *source;

    /* A part is taken from the same plan as before. */
    if (rollback->part.has_step == NULL) {
        rollback->is_focused = rollback_progress_focus(rollback->stage == STAGE_COMMITTING
                                                           ? &rollback->progress
                                                           : &rollback->prediction.schedule,
            &rollback->focus);
    }
    if (rollback->is_focused) {
        focused.focus = &rollback->focus;
        TRY(rollback_plan(&rollback->plan, &focused, rollback->scopes, &rollback->options));
        if (rollback_history_is_pending(&rollback->scan.history) ||
            rollback_progress_narrow(&rollback->progress, &rollback->focus, &rollback->plan)) {
            return ERR_OK;
        }
        arena_release(&exchange->arena, mark);
        rollback->is_focused = false;
    }
    return rollback_plan(&rollback->plan, source, rollback->scopes, &rollback->options);
}

/* What later entries of the plan wait for; NULL if only its size divides it. */
static const char *find_wait(const struct rollback *plan)
{
    const char *wait = rollback_parts_wait(plan);

    wait = wait != NULL ? wait : rollback_swap_wait(plan);
    return wait == NULL && rollback_has_verb(plan, ROLLBACK_REPLACE)
               ? "the deletion of the objects to replace"
               : wait;
}

/* Whether it resumes a replacement, whose recreations wait for the volumes of all claims. */
static bool has_recreation(const struct rollback *plan)
{
    for (uint32_t i = 0; i < plan->count; i++) {
        if (plan->steps[i].replaced != NULL) {
            return true;
        }
    }
    return false;
}

/* The order of entries that wait for each other follows from all steps, so they get no focus. */
bool exchange_rollback_divide_next(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    struct exchange_rollback_prediction *prediction = &rollback->prediction;

    if (!exchange_rollback_divide(exchange)) {
        return false;
    }
    if (rollback->stage != STAGE_PREDICTING || rollback->is_focused) {
        return true;
    }
    buffer_clear(&prediction->schedule.items);
    return prediction->wait != NULL || find_wait(&rollback->plan) != NULL ||
           has_recreation(&rollback->plan) ||
           check(exchange, rollback_progress_schedule(&prediction->schedule, &rollback->plan,
                               rollback->parts, rollback->parts_count));
}

bool exchange_rollback_filter(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    const struct rollback_step *step;

    if (!check_first_plan(exchange) ||
        !check(exchange, rollback_progress_filter(&rollback->progress, &rollback->plan)) ||
        !exchange_rollback_authorize_steps(exchange) ||
        !exchange_rollback_authorize_later(exchange)) {
        return false;
    }
    if (rollback->stage == STAGE_PREDICTING) {
        rollback_sequence_drop_warned(&rollback->prediction.sequence, &rollback->plan);
    }
    step = rollback_progress_find_premature(&rollback->progress, &rollback->plan);
    return step == NULL ||
           !exchange_rollback_respond_waiting(exchange, step,
               bytes_of_string("the volume of a claim is not yet where the plan expects it"));
}

/* -- Predicting -------------------------------------------------------------------------------- */

/* Each entry is a request of its own, with its own time for webhooks. */
static void forget_webhooks(struct exchange *exchange)
{
    exchange->admission = (struct admission_report){0};
    webhook_cache_deinit(&exchange->webhooks.cache);
    exchange->webhooks.deadline_ms = 0;
}

bool exchange_rollback_begin_sequence(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    struct exchange_rollback_prediction *prediction = &rollback->prediction;

    rollback->stage = STAGE_PREDICTING;
    rollback_sequence_init(&prediction->sequence, rollback->now);
    rights_init(&prediction->rights);
    prediction->pods.tree.arena = &prediction->sequence.arena;
    prediction->changes = prediction->unknown = doc_array();
    prediction->wait = find_wait(&rollback->plan);
    prediction->is_dry_run = exchange->is_dry_run;
    exchange->is_dry_run = true;
    forget_webhooks(exchange);
    /* Pods that wait only until a later entry frees a node or a quota do not count. */
    return check(exchange, rollback_consequences_of_new_pods(&prediction->pods, &rollback->plan,
                               rollback_simulation_outcome(rollback->simulation)));
}

/* The names of simulated pods mean nothing to the user. */
static void hide_simulated_readers(
    const struct view *now, struct tree *tree, struct rollback_step *step)
{
    struct object_key key = {.resource = bytes_of_string("pods"), .namespace = step->key.namespace};
    struct doc readers = doc_array();

    for (uint32_t i = 0; i < tree_count(&step->readers); i++) {
        key.name = doc_bytes(&step->readers.elements[i]);
        if (view_get(now, &key) != NULL) {
            tree_append(tree, &readers, step->readers.elements[i]);
        }
    }
    if (readers.count < tree_count(&step->readers)) {
        step->why = text_format(tree->arena,
            "%.*s%spods that an earlier step starts keep the old values until they restart",
            TEXT_OF(step->why), step->why.size > 0 ? "; " : "");
    }
    step->readers = readers;
}

static enum err add_change(struct exchange *exchange, struct rollback_step step)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    struct rollback_sequence *sequence = &rollback->prediction.sequence;
    const struct arena_mark mark = arena_mark(&exchange->arena);
    struct tree tree = {.arena = &exchange->arena};
    struct doc change, copy = doc_null();

    if (step.verb == ROLLBACK_REPLACE) {
        rollback_history_assume_removed(&rollback->scan.history, step.now);
    }
    hide_simulated_readers(sequence->views[0], &tree, &step);
    change = exchange_rollback_show_step(exchange, &tree, &step);
    SET_FIELD(&tree, &change, PlanChange.entry, doc_uint(sequence->entries + 1));
    if (tree.err == ERR_OK) {
        tree.err = doc_copy(&change, &sequence->arena, &copy);
    }
    arena_release(&exchange->arena, mark);
    TRY(tree.err);
    return doc_array_append(&rollback->prediction.changes, &sequence->arena, copy);
}

/* The log has neither the simulated writes, nor the last versions of what the simulated controllers
 * have deleted. */
static void note_changes(struct rollback_history *history, const struct rollback_outcome *outcome)
{
    struct object_map_cursor cursor;
    const struct object *object;

    object_map_seek(&cursor, &outcome->changed, bytes_of(NULL, 0));
    while ((object = object_map_next(&cursor)) != NULL) {
        const struct bytes key = object_key_encoded(object);
        const struct object *before = object_map_get(view_map(outcome->before), key);
        const struct object *last = object_map_get(view_map(outcome->planned), key);
        const struct object *after = object_map_get(view_map(outcome->settled), key);

        if (before != NULL && after != NULL) {
            rollback_history_assume_written(history, before, after);
        } else if (last != NULL && after == NULL &&
                   !object_peek_has(last, "metadata", "deletionTimestamp")) {
            rollback_history_assume_last(history, last);
        }
    }
}

static enum err record_entry(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    struct exchange_rollback_prediction *prediction = &rollback->prediction;
    const struct rollback_outcome *outcome =
        rollback->simulation != NULL ? rollback_simulation_outcome(rollback->simulation) : NULL;
    const bool is_scheduled = rollback->is_focused && rollback->part.has_step == NULL;
    enum err err = rollback_progress_predict(
        &rollback->progress, &rollback->plan, (uint8_t)prediction->sequence.entries, is_scheduled);

    if (is_scheduled) {
        rollback_progress_end_focus(&prediction->schedule, &rollback->focus);
    } else if (rollback->is_focused) { /* It has outgrown one entry. */
        buffer_clear(&prediction->schedule.items);
    }
    for (uint32_t i = 0; err == ERR_OK && i < rollback->plan.count; i++) {
        err = add_change(exchange, rollback->plan.steps[i]);
    }
    if (outcome != NULL) {
        note_changes(&rollback->scan.history, outcome);
    }
    TRY(err);
    /* The simulation of the whole plan ended before the recreation. */
    if (outcome != NULL && rollback_has_verb(&prediction->sequence.plan, ROLLBACK_REPLACE)) {
        TRY(rollback_consequences_of_new_pods(
            &prediction->pods, &prediction->sequence.plan, outcome));
    }
    return rollback_sequence_add(&prediction->sequence, &rollback->plan, outcome);
}

static bool end_sequence(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    struct rollback_sequence *sequence = &rollback->prediction.sequence;

    rollback->stage = STAGE_PREDICTED;
    exchange->is_dry_run = rollback->prediction.is_dry_run;
    view_release(&rollback->now);
    rollback->now = view_ref(sequence->views[0]);
    rollback->plan = sequence->plan;
    rollback_drop_deleted_keeps(
        &rollback->plan, exchange->past.back.then, rollback_sequence_view(sequence));
    rollback_progress_fix(&rollback->progress);
    rollback->found_id = rollback_progress_plan_id(
        &rollback->progress, rollback->prediction.first_id, &sequence->arena);
    return check(exchange, rollback->found_id.size > 0 ? ERR_OK : ERR_NO_MEMORY);
}

bool exchange_rollback_add_entry(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    struct exchange_rollback_prediction *prediction = &rollback->prediction;

    exchange->rbac = NULL; /* The response shows what the user may see today. */
    rights_forget(&prediction->rights);
    if (rollback->plan.refused > 0) {
        rollback->obstacle = OBSTACLE_STEPS;
        exchange_rollback_fail_refused(exchange);
        return false;
    }
    if (!check(exchange, record_entry(exchange))) {
        return false;
    }
    memory_budget_hold(&prediction->held,
        prediction->sequence.arena.size + (size_t)prediction->sequence.changed.size);
    forget_webhooks(exchange);
    return exchange_rollback_has_more(rollback) || end_sequence(exchange);
}

/* -- Committing -------------------------------------------------------------------------------- */

static void fail_or_wait(struct exchange *exchange)
{
    const struct rollback_step *step = exchange->past.back.rollback->plan.steps;

    while (step->verb != ROLLBACK_REFUSE) {
        step++;
    }
    /* Only a deletion ends by itself. */
    if ((step->now != NULL && !object_peek_has(step->now, "metadata", "deletionTimestamp")) ||
        !exchange_rollback_respond_waiting(exchange, step,
            step->needs_operator ? bytes_of_string("its operator has not cleaned up after it yet")
                                 : step->why)) {
        exchange_rollback_fail_refused(exchange);
    }
}

bool exchange_rollback_check_progress(struct exchange *exchange)
{
    const struct exchange_rollback *rollback = exchange->past.back.rollback;
    const struct rollback_step *step;

    if (rollback->plan.refused > 0) {
        fail_or_wait(exchange);
        return false;
    }
    step = rollback_progress_find_unplanned(&rollback->progress, &rollback->plan);
    if (step == NULL) {
        const bool loses_more =
            !rollback_progress_covers_losses(&rollback->progress, &rollback->plan);

        return (!loses_more &&
                   rollback_progress_covers_deletions(&rollback->progress, &rollback->plan)) ||
               exchange_reject(exchange, 409, "Conflict",
                   "the rest would now %s that the plan did not list: see a dry run",
                   loses_more ? "destroy data" : "delete objects");
    }
    return exchange_reject(exchange, 409, "Conflict", "%s/%.*s has changed since the plan was made",
        step->kind->singular, TEXT_OF(step->key.name));
}
