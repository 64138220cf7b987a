/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The stages of a rollback request, which first waits for a slot (rollback_slots.h):
 *
 *   authorize ──▶ read the target state ──▶ plan ──▶ admit ──▶ simulate ──▶ recheck ──▶ commit
 *                                            ▲                                 │          │
 *                                            └────── a concurrent change ──────┴──────────┘
 *
 * If the plan takes several log entries, another attempt from the same state reduces it to its
 * first part. To predict the later entries, the same stages run again on the simulated state,
 * without the commit (exchange_rollback_sequence.c).
 */
#include "api/history/exchange_rollback_impl.h"

#include <stdlib.h>

#include "api/errors/exchange_errors.h"
#include "api/health/exchange_activity.h"
#include "api/history/exchange_past.h"
#include "api/history/exchange_plan.h"
#include "api/history/exchange_rollback_authors.h"
#include "api/history/exchange_rollback_breakage.h"
#include "api/history/past_access.h"
#include "base/check.h"
#include "base/text.h"
#include "base/try.h"
#include "history/rollback/execution/rollback_manifests.h"
#include "history/rollback/plan/rollback_copy.h"
#include "schema/builtin.h"
#include "schema/history/history_field.h"
#include "state/mirror.h"
#include "state/registry/type_registry.h"

#define NS_PER_MS UINT64_C(1000000)

enum {
    SAVED_SHARE = 4, /* A plan that takes more of the arena is made twice instead of copied. */
    SLICE_MS = 20,   /* Other requests get a turn after this much simulation. */
    PREDICTION_MS_MAX = 20000 /* After this time the prediction is reported as incomplete. */
};

static void end_simulation(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;

    breakage_destroy(&rollback->breakage);
    rollback_simulation_destroy(&rollback->simulation);
    rollback->simulated_ns = 0;
    memory_account_release(&rollback->simulated);
}

static void forget_part(struct exchange_rollback *rollback)
{
    free(rollback->part.has_step);
    rollback->part = (struct exchange_rollback_part){0};
}

void exchange_rollback_deinit(struct exchange *exchange)
{
    struct exchange_back *back = &exchange->past.back;
    struct rollback_slot *next =
        rollback_slot_release(&exchange->shared->rollbacks, &back->rollback->slot);

    if (next != NULL) {
        env_post(exchange->shared->env, &LIST_ITEM(next, struct exchange_rollback, slot)->resume);
    }
    back->on_failed = NULL;
    view_release(&back->then);
    view_release(&back->after);
    end_simulation(exchange);
    forget_part(back->rollback);
    memory_budget_hold(&back->rollback->held, 0);
    decrypted_versions_deinit(&back->rollback->decrypted);
    if (back->rollback->stage != STAGE_SINGLE) {
        exchange->rbac = NULL;
    }
    rights_deinit(&back->rollback->prediction.rights);
    rollback_sequence_deinit(&back->rollback->prediction.sequence);
    memory_budget_hold(&back->rollback->prediction.held, 0);
    rollback_progress_deinit(&back->rollback->prediction.schedule);
    rollback_progress_deinit(&back->rollback->progress);
    view_release(&back->rollback->now);
    view_release(&back->rollback->services);
    object_map_deinit(&back->rollback->scan.finished);
    rollback_history_deinit(&back->rollback->scan.history);
    object_map_deinit(&back->rollback->scan.volumes.reused);
}

bool exchange_rollback_check_client(struct exchange *exchange)
{
    if (!exchange_is_canceled(exchange)) {
        return true;
    }
    exchange_fail_err(exchange, ERR_CANCELED);
    return false;
}

/* -- Commit ------------------------------------------------------------------------------------ */

#define BUSY "nothing was changed: the objects were modified concurrently on every attempt"

static void plan_again(struct exchange *exchange)
{
    end_simulation(exchange);
    if (!exchange_try_again(exchange)) {
        exchange_reject(exchange, 409, "Conflict", BUSY);
    }
}

static void on_last_conflict(struct exchange *exchange)
{
    (void)exchange_rollback_fail_busy(exchange, exchange->view,
        view_stat(exchange->past.back.rollback->now)->revision, bytes_of_string(BUSY));
}

static void retry(struct exchange *exchange)
{
    forget_part(exchange->past.back.rollback);
    if (++exchange->past.back.rollback->conflicts < ROLLBACK_ATTEMPTS_MAX) {
        plan_again(exchange);
    } else {
        exchange_read(exchange, false, on_last_conflict);
    }
}

static void on_written(struct exchange *exchange)
{
    const struct core_write *write = &exchange->write;
    bool is_conflict =
        write->is_committed && (write->result == ERR_CONFLICT || write->result == ERR_NOT_FOUND ||
                                   write->result == ERR_EXISTS || write->result == ERR_STALE);

    if (write->result == ERR_OK) {
        exchange_rollback_respond(exchange, write->revision);
    } else if (is_conflict) {
        retry(exchange);
    } else if (write->result == ERR_TOO_BIG) {
        exchange_rollback_fail_entry(exchange);
    } else {
        exchange_fail_err(exchange, write->result);
    }
}

/* A log entry's preconditions cannot cover objects created since the prediction, so the newest
 * state is checked just before the commit. */
static void on_latest(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;

    CHECK(rollback->stage == STAGE_SINGLE || rollback->stage == STAGE_COMMITTING);
    if (!exchange_rollback_check_client(exchange)) {
        return;
    }
    if (!rollback_consequences_hold(
            rollback_simulation_outcome(rollback->simulation), exchange->view) ||
        rollback_progress_has_unseen_content(&rollback->plan, rollback->now, exchange->view)) {
        retry(exchange);
        return;
    }
    if (rollback->breakage == NULL) { /* Otherwise the response needs it. */
        end_simulation(exchange);
    }
    exchange_write(exchange, on_written);
}

/* A part may not lose more data than the whole plan, which is what the user has approved. */
static bool has_unapproved_loss(const struct exchange_rollback *rollback)
{
    uint32_t losses = rollback->plan.data_losses;

    return (losses > 0 && !rollback->deletes_data) ||
           (rollback->stage == STAGE_SINGLE && rollback->part.has_step != NULL &&
               losses > rollback->part.data_losses);
}

static void plan_first_part(struct exchange *exchange)
{
    const struct exchange_rollback *rollback = exchange->past.back.rollback;

    if (rollback->parts_count > 0 && !exchange_rollback_select_part(exchange)) {
        return;
    }
    if (rollback->part.saved != NULL) {
        exchange->attempt.mark = rollback->part.end; /* The next attempt does not free it. */
    }
    plan_again(exchange);
}

/* A mirror's plan is for its source, and never becomes a log entry. */
static bool has_writes(const struct exchange *exchange)
{
    const struct exchange_rollback *rollback = exchange->past.back.rollback;

    return rollback->writing.count > 0 && rollback->plan.refused == 0 &&
           !(exchange->is_dry_run && view_is_mirror(rollback->now));
}

static bool has_source_obstacle(const struct exchange_rollback *rollback)
{
    for (uint32_t i = 0; i < rollback->plan.count && view_is_mirror(rollback->now); i++) {
        if (rollback_manifests_obstacle(&rollback->plan.steps[i]) != NULL) {
            return true;
        }
    }
    return false;
}

/* Returns whether the plan is refused, and the response is sent. */
static bool refuse(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;

    if (rollback->plan.refused > 0) {
        rollback->obstacle = OBSTACLE_STEPS;
        exchange_rollback_fail_refused(exchange);
    } else if (has_source_obstacle(rollback)) {
        rollback->obstacle = OBSTACLE_STEPS;
        exchange_refuse(exchange, 409, "Conflict", "a mirror cannot restore some of the objects");
    } else if (exchange_rollback_refusal(exchange).size > 0) {
        rollback->obstacle =
            exchange_rollback_undecided(exchange).size == 0 ? OBSTACLE_PARTIAL : OBSTACLE_NONE;
        exchange_rollback_fail_partial(exchange);
    } else if (has_unapproved_loss(rollback)) {
        rollback->obstacle = OBSTACLE_DATA_LOSS;
        exchange_rollback_fail_data_loss(exchange);
    } else if (exchange_rollback_is_blocked(exchange)) {
        rollback->obstacle = OBSTACLE_BREAKAGE;
        exchange_rollback_fail_breakage(exchange);
    } else {
        return false;
    }
    return true;
}

/* Answer a dry run, refuse the plan, or go on to commit it. */
static void decide(struct exchange *exchange)
{
    const struct exchange_rollback *rollback = exchange->past.back.rollback;

    if ((!exchange->is_dry_run || GET_BOOL(&rollback->request, RollbackRequest.findWayOut)) &&
        refuse(exchange)) {
        return;
    }
    if (exchange->is_dry_run || rollback->stage == STAGE_PREDICTED || !has_writes(exchange) ||
        (rollback->parts_count > 0 && rollback->overflow == OVERFLOW_PREVIEW)) {
        exchange_rollback_respond(exchange, 0);
    } else if (rollback->parts_count == 0) {
        exchange_read(exchange, false, on_latest);
    } else {
        plan_first_part(exchange);
    }
}

/* -- Prediction -------------------------------------------------------------------------------- */

static void on_checked(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;

    if (exchange_check(exchange,
            rollback_plan_id_add_removals(&rollback->found_id, &rollback->plan, rollback->now)) &&
        exchange_rollback_add_blockers_to_id(exchange) &&
        exchange_rollback_check_plan_id(exchange)) {
        decide(exchange);
    }
}

static void find_breakage(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    uint64_t start_ns = env_now_ns(exchange->shared->env);

    while (rollback->simulated_ns < PREDICTION_MS_MAX * NS_PER_MS &&
           breakage_step(rollback->breakage)) {
        uint64_t spent_ns = env_now_ns(exchange->shared->env) - start_ns;

        if (breakage_wanted_usage(rollback->breakage) != NULL) {
            rollback->simulated_ns += spent_ns;
            exchange_rollback_read_usage(exchange, find_breakage);
            return;
        }
        if (spent_ns >= SLICE_MS * NS_PER_MS) {
            rollback->simulated_ns += spent_ns;
            if (exchange_rollback_check_client(exchange)) {
                exchange_pause(exchange, find_breakage);
            }
            return;
        }
    }
    on_checked(exchange);
}

/* Fill in the states that the breakage check compares. */
static enum err describe_change(struct exchange *exchange, struct breakage_request *request)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    const struct rollback_outcome *outcome;
    struct rollback *pods;

    if (rollback->stage == STAGE_PREDICTED) {
        request->before = rollback->now;
        request->after = rollback_sequence_view(&rollback->prediction.sequence);
        request->changed = &rollback->prediction.sequence.changed;
        request->simulated = &rollback->prediction.pods;
        return ERR_OK;
    }
    outcome = rollback_simulation_outcome(rollback->simulation);
    pods = arena_alloc(&exchange->arena, sizeof *pods);
    if (pods == NULL) {
        return ERR_NO_MEMORY;
    }
    *pods = (struct rollback){.tree.arena = &exchange->arena};
    request->before = outcome->before;
    request->after = outcome->settled;
    request->changed = &outcome->changed;
    request->simulated = pods;
    return rollback_consequences_of_new_pods(pods, &rollback->plan, outcome);
}

static void start_breakage(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    struct breakage_request request = {.now_ms = rollback->writing.source.now_ms,
        .decrypter = seal_keys_decrypter(exchange->shared->seal_keys.base),
        .is_dry_run = true,
        .may_read = exchange_rollback_may_read,
        .may_read_keys = exchange_rollback_may_read_keys,
        .data = exchange};
    const enum err err = describe_change(exchange, &request);

    rollback->breakage = err == ERR_OK ? breakage_create(&request) : NULL;
    if (rollback->breakage == NULL) {
        exchange_rollback_fail(exchange, err != ERR_OK ? err : ERR_NO_MEMORY);
        return;
    }
    rollback->simulated_ns = 0;
    find_breakage(exchange);
}

static void on_predicted(struct exchange *exchange)
{
    const struct exchange_rollback *rollback = exchange->past.back.rollback;

    if (!exchange_rollback_check_result(exchange)) {
        return;
    }
    if (rollback->scan.history.is_awaited) {
        exchange_rollback_read_lookups(exchange, on_predicted);
    } else if ((exchange->is_dry_run || rollback->batch == NULL) &&
               (rollback->simulation != NULL || rollback->stage == STAGE_PREDICTED)) {
        start_breakage(exchange);
    } else {
        on_checked(exchange);
    }
}

static void on_entry_predicted(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;

    if (!exchange_rollback_add_entry(exchange) || !exchange_rollback_check_client(exchange)) {
        return;
    }
    end_simulation(exchange);
    forget_part(rollback);
    exchange_pause(exchange, rollback->stage == STAGE_PREDICTED ? on_predicted : plan_again);
}

static void on_simulated(struct exchange *exchange)
{
    const struct exchange_rollback *rollback = exchange->past.back.rollback;

    if (rollback->stage == STAGE_COMMITTING && !exchange_rollback_find_plan_id(exchange)) {
        return;
    }
    if (has_writes(exchange) && !exchange_rollback_check_size(exchange)) {
        return;
    }
    if (rollback->stage == STAGE_PREDICTING) {
        on_entry_predicted(exchange);
    } else if (rollback->stage == STAGE_COMMITTING) {
        if (exchange_rollback_check_progress(exchange)) {
            decide(exchange);
        }
    } else if (!rollback->options.recreates || !has_writes(exchange) ||
               !exchange_rollback_has_more(rollback)) {
        if (exchange_rollback_find_plan_id(exchange)) {
            on_predicted(exchange);
        }
    } else if (exchange_rollback_begin_sequence(exchange)) {
        plan_first_part(exchange);
    }
}

static void simulate(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    uint64_t start_ns = env_now_ns(exchange->shared->env), spent_ns;
    bool has_more;
    enum err err;

    memory_account_enter(&rollback->simulated);
    do {
        has_more = rollback_simulation_step(rollback->simulation);
        err = memory_account_check();
        spent_ns = env_now_ns(exchange->shared->env) - start_ns;
    } while (err == ERR_OK && has_more && spent_ns < SLICE_MS * NS_PER_MS);
    memory_account_leave();
    if (err != ERR_OK) {
        exchange_rollback_fail_memory(exchange);
        return;
    }
    rollback->simulated_ns += spent_ns;
    if (has_more && rollback->simulated_ns < PREDICTION_MS_MAX * NS_PER_MS) {
        if (exchange_rollback_check_client(exchange)) {
            exchange_pause(exchange, simulate);
        }
        return;
    }
    if (!rollback->options.is_exact && rollback->batch == NULL) {
        rollback_drop_deleted_keeps(&rollback->plan, exchange->past.back.then,
            rollback_simulation_outcome(rollback->simulation)->settled);
    }
    err = rollback_consequences_find(&rollback->plan, exchange->past.back.then,
        rollback_simulation_outcome(rollback->simulation));
    if (err == ERR_OK && rollback->batch != NULL) {
        err = rollback_consequences_of_new_pods(
            &rollback->plan, &rollback->plan, rollback_simulation_outcome(rollback->simulation));
    }
    if (err != ERR_OK) {
        exchange_rollback_fail(exchange, err);
        return;
    }
    on_simulated(exchange);
}

void exchange_rollback_predict(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    struct writing *writing = &rollback->writing;
    enum err err;

    if (!exchange_rollback_hold_memory(exchange)) {
        return;
    }
    if (writing->count == 0 || rollback->plan.refused > 0) {
        on_simulated(exchange);
        return;
    }
    /* Of a sequence, only the next entry is simulated. */
    if (rollback->stage != STAGE_SINGLE && rollback->part.has_step == NULL &&
        !exchange_rollback_divide_next(exchange)) {
        return;
    }
    if (rollback->parts_count > 0) {
        plan_first_part(exchange);
        return;
    }
    rollback->simulated.is_exempt = !exchange_rollback_has_budget(exchange);
    err = admission_quota_close(writing); /* Until then, the operations lack the quotas' usage. */
    memory_account_enter(&rollback->simulated);
    if (err == ERR_OK) {
        err = rollback_simulation_create(rollback->now, writing->operations, writing->count,
            writing->source.now_ms, &rollback->simulation);
    }
    memory_account_leave();
    if (err == ERR_OK) {
        rollback_simulation_set_decrypter(
            rollback->simulation, seal_keys_decrypter(exchange->shared->seal_keys.base));
    }
    if (err != ERR_OK) {
        exchange_rollback_fail(exchange, err);
        return;
    }
    simulate(exchange);
}

/* -- Planning ---------------------------------------------------------------------------------- */

/* Save the plan for the attempt that reduces it, and go on with a copy, which admission alters. */
static enum err save_plan(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    struct rollback *saved = arena_alloc(&exchange->arena, sizeof *saved);

    if (saved == NULL) {
        return ERR_NO_MEMORY;
    }
    *saved = rollback->plan;
    rollback->part = (struct exchange_rollback_part){
        .saved = saved, .start = exchange->attempt.mark, .end = arena_mark(&exchange->arena)};
    return rollback_copy_plan(saved, &rollback->plan);
}

static enum err find_plan(struct exchange *exchange, const struct rollback_source *source)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    const struct rollback *saved = rollback->part.saved;
    const bool is_part = rollback->part.has_step != NULL;

    rollback->part.saved = NULL;
    if (is_part && saved != NULL) {
        exchange->attempt.mark = rollback->part.start;
        rollback->plan = *saved;
        return ERR_OK;
    }
    decrypted_versions_trim(&rollback->decrypted);
    rollback->options.is_split = rollback->stage != STAGE_SINGLE;
    TRY(exchange_rollback_plan_next(exchange, source));
    if (is_part || rollback->stage == STAGE_SINGLE ||
        exchange->arena.size > exchange->arena.size_max / SAVED_SHARE ||
        rollback_history_is_pending(&rollback->scan.history)) {
        return ERR_OK;
    }
    return save_plan(exchange);
}

static bool make_plan(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    const struct rollback_source source = exchange_rollback_source(exchange);
    const enum err err = find_plan(exchange, &source);

    rollback->plan.fork_changes = source.is_fork ? &rollback->changes : NULL;
    if (err == ERR_NOT_FOUND) {
        return exchange_reject(exchange, 404, "NotFound",
            "the object does not exist, and did not exist at that revision");
    }
    if (err != ERR_OK) {
        exchange_rollback_fail(exchange, err);
        return false;
    }
    if (rollback_history_is_pending(&rollback->scan.history)) {
        return true; /* The plan is provisional, and is made again after a scan. */
    }
    if (rollback->on_planned != NULL) {
        return rollback->on_planned(exchange);
    }
    exchange_rollback_drop_optional(exchange);
    if (rollback->stage != STAGE_SINGLE) {
        return exchange_rollback_filter(exchange);
    }
    return exchange_rollback_authorize_steps(exchange) &&
           exchange_rollback_count_authors(exchange, &source) &&
           exchange_rollback_check_filter(exchange) &&
           (!source.is_fork || exchange_plan_check(exchange, &rollback->changes, &rollback->plan));
}

bool exchange_rollback_begin_attempt(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;

    view_release(&rollback->now);
    rollback->now = view_ref(exchange->view);
    rollback->parts_count = 0;
    exchange_expect_many(exchange);
    exchange_rollback_limit_memory(exchange);
    exchange->route.kind = builtin_kind(KIND_SECRET); /* Selects the encryption key. */
    return exchange_begin_writing(exchange, &rollback->writing);
}

static void on_present(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    struct route route = exchange->route;
    bool is_part = rollback->part.has_step != NULL;

    if (rollback->stage == STAGE_PREDICTING) {
        exchange->rbac = NULL;
        view_release(&exchange->view);
        exchange->view = view_ref(rollback_sequence_view(&rollback->prediction.sequence));
    } else if (is_part || rollback->scan.keeps_view) {
        /* The same state gives the same plan. Conflicts show at the commit. */
        rollback->scan.keeps_view = false;
        view_release(&exchange->view);
        exchange->view = view_ref(rollback->now);
    }
    if (!exchange_rollback_begin_attempt(exchange) || !make_plan(exchange)) {
        return;
    }
    exchange->route = route;
    if (is_part && (rollback_history_is_pending(&rollback->scan.history) ||
                       !exchange_rollback_keep_part(exchange))) {
        retry(exchange);
        return;
    }
    if ((!is_part && exchange_rollback_scan(exchange)) ||
        !exchange_rollback_write_steps(exchange)) {
        return;
    }
    exchange->route = route;
    exchange_rollback_predict(exchange);
}

/* -- The target state -------------------------------------------------------------------------- */

static void read_present(struct exchange *exchange)
{
    exchange->past.is_asked = false;
    exchange_try(exchange, on_present);
}

static void on_until_read(struct exchange *exchange)
{
    if (exchange_rollback_authorize_scope(exchange, exchange->view) &&
        exchange_rollback_check_point(exchange)) {
        exchange->past.back.after = view_ref(exchange->view);
        exchange->past.back.rollback->scan.history.until = exchange_past_result(exchange)->revision;
        read_present(exchange);
    }
}

static void on_target_read(struct exchange *exchange)
{
    struct exchange_back *back = &exchange->past.back;
    struct exchange_rollback *rollback = back->rollback;

    if (!exchange_rollback_authorize_scope(exchange, exchange->view) ||
        !exchange_rollback_check_point(exchange)) {
        return;
    }
    rollback->time_ms = exchange_past_result(exchange)->time_ms;
    if (rollback->changes.type != DOC_NULL) {
        if (exchange_plan_view(exchange, &rollback->changes, &rollback->scopes, &back->then)) {
            back->after = view_ref(exchange->view);
            read_present(exchange);
        }
        return;
    }
    back->then = view_ref(exchange->view);
    back->revision = exchange_past_result(exchange)->revision;
    rollback->scan.volumes.revision = back->revision;
    if (!rollback->has_until) {
        read_present(exchange);
        return;
    }
    exchange->past.when = rollback->until;
    exchange->past.gone.size = 0;
    exchange_read(exchange, false, on_until_read);
}

/* -- Admission --------------------------------------------------------------------------------- */

void exchange_rollback_start(struct exchange *exchange)
{
    if (exchange_rollback_check_client(exchange)) {
        exchange->past.is_asked = true;
        exchange->past.when = exchange->past.back.rollback->to;
        exchange_read_past(exchange, on_target_read);
    }
}

static void on_resumed(struct env_job *job)
{
    struct exchange *exchange = LIST_ITEM(job, struct exchange_rollback, resume)->exchange;

    if (exchange_stop_waiting(exchange)) {
        exchange_activity_run(exchange, exchange->past.back.rollback->on_slot);
    }
}

/* The request that releases a slot posts the `resume` job. */
static void await_slot(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;

    rollback->exchange = exchange;
    rollback->resume.on_done = on_resumed;
}

void exchange_rollback_take_slot(struct exchange *exchange, exchange_step_fn on_slot)
{
    struct rollback_slot *slot = &exchange->past.back.rollback->slot;

    exchange->past.back.rollback->on_slot = on_slot;
    if (exchange->shared->waiting < EXCHANGE_WAITING_MAX) { /* Otherwise, respond with 429. */
        rollback_slot_take(&exchange->shared->rollbacks, slot, past_access_queue(exchange));
    }
    if (slot->state == ROLLBACK_SLOT_RUNNING) {
        on_slot(exchange);
    } else if (slot->state == ROLLBACK_SLOT_WAITING) {
        exchange_wait(exchange, await_slot);
    } else {
        exchange_refuse(exchange, 429, "TooManyRequests",
            "nothing was changed: too many rollbacks and applies are waiting (limit: 30 for one "
            "user)");
    }
}

bool exchange_rollback_init(struct exchange *exchange)
{
    exchange->past.back.rollback =
        arena_alloc(&exchange->arena, sizeof *exchange->past.back.rollback);
    if (exchange->past.back.rollback == NULL) {
        exchange_fail_err(exchange, ERR_NO_MEMORY);
        return false;
    }
    *exchange->past.back.rollback = (struct exchange_rollback){0};
    exchange->past.back.on_released = exchange_rollback_deinit;
    return exchange_choose_media(exchange, MEDIA_CAN_CODES);
}

static void choose_and_start(struct exchange *exchange)
{
    exchange_rollback_choose_version(exchange, exchange_rollback_start);
}

static void on_request_complete(struct exchange *exchange)
{
    if (!exchange_rollback_read_request(exchange) ||
        !exchange_rollback_authorize_scope(exchange, NULL)) {
        return;
    }
    exchange->is_dry_run = exchange->is_dry_run || view_is_mirror(exchange->shared->window.view);
    exchange_rollback_take_slot(
        exchange, exchange->past.back.rollback->scan.history.release.name.size > 0
                      ? exchange_rollback_start_release
                      : choose_and_start);
}

void exchange_roll_back(struct exchange *exchange)
{
    const struct doc *request;

    if (!exchange_rollback_init(exchange) || !exchange_rollback_decode_request(exchange) ||
        !exchange_rollback_seek_way_out(exchange)) {
        return;
    }
    request = &exchange->past.back.rollback->request;
    if (HAS(request, RollbackRequest.readiness)) {
        exchange_rollback_check_readiness(exchange);
    } else if (!HAS(request, RollbackRequest.revision) ||
               exchange_rollback_read_objects(exchange, GET(request, RollbackRequest.objects))) {
        exchange_rollback_find_change(exchange, on_request_complete);
    }
}
