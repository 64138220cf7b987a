/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internals of the rollback handler. A function that returns false has already sent the
 * error response.
 *
 * Owner    exchange_rollback.c; only the files exchange_rollback*.c and those of
 *          api/apply include this.
 * Thread   the API I/O thread.
 */
#ifndef API_HISTORY_EXCHANGE_ROLLBACK_IMPL_H
#define API_HISTORY_EXCHANGE_ROLLBACK_IMPL_H

#include "api/exchange_write_impl.h"
#include "api/history/decrypted_versions.h"
#include "api/history/exchange_rollback.h"
#include "api/history/exchange_rollback_access.h"
#include "api/history/exchange_rollback_answer.h"
#include "api/history/exchange_rollback_way_out.h"
#include "api/history/rollback_slots.h"
#include "base/memory_budget.h"
#include "history/breakage/breakage.h"
#include "history/rollback/execution/rollback_progress.h"
#include "history/rollback/prediction/rollback_consequences.h"
#include "history/rollback/prediction/rollback_sequence.h"
#include "history/rollback/scope/rollback_filter.h"
#include "history/rollback/scope/rollback_history.h"

enum { ROLLBACK_ATTEMPTS_MAX = 5, ROLLBACK_OBJECTS_MAX = 1024 /* That a request names. */ };
enum { ROLLBACK_SHOWN_MAX = DOC_SIZE_MAX / 4 * 3 }; /* A client must decode the response. */

enum { SCAN_PODS, SCAN_JOBS, SCAN_VOLUMES, SCAN_RANGES };

/* The search of the log for changes after the target revision. */
struct exchange_rollback_scan {
    struct core_catchup catchup;
    struct object_key_range ranges[SCAN_RANGES]; /* A range with an empty `end` needs no scan. */
    unsigned pages[SCAN_RANGES];                 /* Pages read so far, over all attempts. */
    unsigned range;
    struct exchange *exchange;
    struct object_map finished;
    struct rollback_volume_history volumes;
    struct rollback_history history;
    unsigned history_reads;
    exchange_step_fn on_read; /* Of the usage or the release. */
    bool keeps_view;          /* The next attempt plans from the same state as the last. */
};

/* What to do with a plan that is too large for one log entry. */
enum rollback_overflow {
    OVERFLOW_REFUSE,
    OVERFLOW_PREVIEW, /* Respond as to a dry run. */
    OVERFLOW_SPLIT    /* Commit its first part. */
};

/* The operations that one step added. */
struct rollback_span {
    uint32_t begin, end;
};

/* The first part of a plan, which the next attempt selects from the same plan and commits. */
struct exchange_rollback_part {
    bool *has_step; /* Owned; for each step of the whole plan. NULL: no part is selected. */
    uint32_t steps_count, data_losses; /* Of the whole plan. */
    struct rollback *saved;            /* The whole plan, if only a copy was divided; else NULL. */
    struct arena_mark start, end;      /* Of the attempt that made `saved`, and of that plan. */
};

/*
 * A request with `sequence` whose plan takes several entries writes nothing. It predicts all of
 * them, and returns the request for the first. That one returns the request for the second.
 *
 *   SINGLE ──▶ PREDICTING ──▶ PREDICTED          COMMITTING (a request with `progress`)
 */
enum rollback_stage { STAGE_SINGLE, STAGE_PREDICTING, STAGE_PREDICTED, STAGE_COMMITTING };

/* What outlives the attempts while the entries are predicted. Texts are in the sequence's arena. */
struct exchange_rollback_prediction {
    struct rollback_sequence sequence;
    struct rollback_progress schedule; /* The parts that are left of the last divided plan. */
    struct rollback pods;              /* Workloads whose new pods would not start. */
    struct doc changes;                /* Of the response. */
    struct doc unknown;                /* What could not be predicted, as texts. */
    struct bytes first_id; /* The ID of the steps that were planned from the current state. */
    const char *wait;      /* What later entries wait for; NULL: nothing. */
    struct rights rights;  /* After the entries so far. */
    bool is_dry_run;       /* Of the request. */
    size_t held;           /* Bytes of the memory budget. */
};

struct exchange_rollback {
    enum rollback_stage stage;
    enum rollback_obstacle obstacle;
    const struct rollback_step *admitted; /* With OBSTACLE_ADMISSION. */
    struct exchange_rollback_prediction prediction;
    struct rollback_progress progress;
    struct rollback_focus focus;
    bool is_focused; /* The plan has only the steps of the focus' entry. */
    /* The request. */
    struct doc request;
    struct when to, until;
    bool has_until, deletes_data, accepts_partial;
    struct exchange_rollback_lookup *lookup; /* Of a revision or session. */
    bool has_hidden_part; /* The revision may have changes that the user cannot list. */
    const char *ignored;  /* Why an empty plan would not mean that it is undone; or NULL. */
    enum rollback_overflow overflow;
    struct exchange_rollback_part part;
    struct decrypted_versions decrypted;
    struct rollback_scope *scopes;
    struct rollback_options options;
    struct rollback_filter filter;
    struct doc changes;   /* A fork's plan (exchange_plan.h); null for a rollback. */
    struct bytes plan_id; /* From a dry run; empty: any plan is accepted. */
    uint64_t time_ms;     /* The time of the target state. */
    struct exchange_rollback_scan scan;
    unsigned conflicts;
    bool is_brief;     /* The long values of the whole plan may not fit into the response. */
    size_t shown_size; /* Bytes of JSON that the changed fields take in the response so far. */
    struct exchange *exchange;
    struct rollback_slot slot;
    exchange_step_fn on_slot, on_chosen;
    struct env_job resume;        /* Posted when a waiting request gets its slot. */
    struct exchange_batch *batch; /* Set for an atomic apply; NULL for a rollback. */
    /* Set by a RollbackDeadline to replace the usual authorization of the plan and to add
     * operations. Returns false after sending an error response. */
    bool (*on_planned)(struct exchange *exchange);
    /* These fields are reset for each attempt. */
    struct doc more; /* Further members of the response, or null. */
    struct view *now;
    struct view *services; /* From rollback_planned_services(), if the plan needs it. */
    struct rollback plan;
    struct bytes found_id;
    struct writing writing;
    struct rollback_span *spans; /* For each step; NULL for an apply. */
    uint32_t *parts;             /* For each step, if `parts_count` is set. */
    uint32_t parts_count;        /* 0: the plan fits into one log entry. */
    struct rollback_simulation *simulation;
    uint64_t simulated_ns; /* Time spent on the simulation. */
    struct memory_account simulated;
    struct breakage *breakage; /* What the plan would break; it points into `simulation`. */
    size_t held; /* Bytes of the memory budget for the plan, its command and its response. */
};

/* -- exchange_rollback.c ----------------------------------------------------------------------- */

/* Init allocates exchange->past.back.rollback, and deinit frees its contents. */
bool exchange_rollback_init(struct exchange *exchange);
void exchange_rollback_deinit(struct exchange *exchange);

/* Wait for a slot, then call `on_slot`. */
void exchange_rollback_take_slot(struct exchange *exchange, exchange_step_fn on_slot);

/* End the request if its client has disconnected. */
bool exchange_rollback_check_client(struct exchange *exchange);

/* Start the rollback, once the request fields are set. */
void exchange_rollback_start(struct exchange *exchange);

/* Begin an attempt with an empty transaction on exchange->view. exchange_rollback_source() then
 * returns the planner's input. */
bool exchange_rollback_begin_attempt(struct exchange *exchange);
struct rollback_source exchange_rollback_source(struct exchange *exchange);

/* Call once the plan and its operations exist. Predicts the consequences, then commits, or responds
 * to a dry run. */
void exchange_rollback_predict(struct exchange *exchange);

/* -- exchange_rollback_sequence.c -------------------------------------------------------------- */

/* Whether another entry must follow the one that is planned. */
static inline bool exchange_rollback_has_more(const struct exchange_rollback *rollback)
{
    return rollback->parts_count > 0 || rollback->part.has_step != NULL || rollback->is_focused ||
           rollback_has_verb(&rollback->plan, ROLLBACK_REPLACE);
}

/* Enter STAGE_PREDICTING, after the whole plan was simulated. */
bool exchange_rollback_begin_sequence(struct exchange *exchange);

/* Add the simulated entry to the prediction. After the last, the stage is STAGE_PREDICTED, and the
 * plan and its ID are those of all entries. */
bool exchange_rollback_add_entry(struct exchange *exchange);

/* Plan the next entry, or else all that is left. Errors as rollback_plan(). */
MUST_USE enum err exchange_rollback_plan_next(
    struct exchange *exchange, const struct rollback_source *source);

/* Divide that plan, before its simulation. `parts_count` is 0 if it is one entry. */
bool exchange_rollback_divide_next(struct exchange *exchange);

/* Reduce a new plan to what is left to do, and authorize that. */
bool exchange_rollback_filter(struct exchange *exchange);

/* Check the entry that is about to be committed against the prediction. */
bool exchange_rollback_check_progress(struct exchange *exchange);

/* Set `found_id` from the plan, and compare it with the ID of the request. */
bool exchange_rollback_find_plan_id(struct exchange *exchange);
bool exchange_rollback_check_plan_id(struct exchange *exchange);

/* exchange_rollback_change.c: look up the request's revision, after `scopes` is set, or session. */
void exchange_rollback_find_change(struct exchange *exchange, exchange_step_fn on_found);

/* exchange_rollback_readiness.c: respond to a request with `readiness`. */
void exchange_rollback_check_readiness(struct exchange *exchange);

/* exchange_rollback_request.c: decode the body into `request`, and then read its fields. */
bool exchange_rollback_decode_request(struct exchange *exchange);
bool exchange_rollback_read_request(struct exchange *exchange);
bool exchange_rollback_read_objects(struct exchange *exchange, const struct doc *given);

/* exchange_rollback_release.c: these replace their counterparts if there is a `release`. */
bool exchange_rollback_read_release(struct exchange *exchange, const struct doc *request);
void exchange_rollback_start_release(struct exchange *exchange);
/* exchange_rollback_deleted.c: set the target of a claim's or namespace's undelete, if need be. */
void exchange_rollback_choose_version(struct exchange *exchange, exchange_step_fn on_chosen);

/* -- exchange_rollback_memory.c ---------------------------------------------------------------- */

/* Limit the request's arena to what is left of the memory budget. */
void exchange_rollback_limit_memory(struct exchange *exchange);

/* Count the plan against the budget, once its operations exist. */
bool exchange_rollback_hold_memory(struct exchange *exchange);

/* Whether the budget applies. An apply is limited by its size, and a deadline must not wait. */
bool exchange_rollback_has_budget(const struct exchange *exchange);

/* Respond with 429 if other requests have the memory, and otherwise with 413. */
void exchange_rollback_fail_memory(struct exchange *exchange);

/* -- exchange_rollback_scan.c ------------------------------------------------------------------ */

/* Start a log search if the plan would rerun Jobs or pods, reattach a volume of unknown history, or
 * has pending lookups. Returns true if a search was started; the attempt restarts when it ends. */
bool exchange_rollback_scan(struct exchange *exchange);

/* Read what the breakage check wants, the pending lookups, or the release. Then call `on_read`. */
void exchange_rollback_read_usage(struct exchange *exchange, exchange_step_fn on_read);
void exchange_rollback_read_lookups(struct exchange *exchange, exchange_step_fn on_read);
void exchange_rollback_find_release(struct exchange *exchange, exchange_step_fn on_read);

/* -- exchange_rollback_write.c ----------------------------------------------------------------- */

/* Turn the steps into operations, with admission and validation. */
bool exchange_rollback_write_steps(struct exchange *exchange);

/* Add the operations that guard the prediction, and encode everything into exchange->command.
 * Sends no response. ERR_TOO_BIG, and the errors of writing_encode(). */
MUST_USE enum err exchange_rollback_encode(struct exchange *exchange);

/* -- exchange_rollback_admission.c ------------------------------------------------------------- */

/* Whether other steps of the plan repair the webhook or policy that has just refused `step`. */
bool exchange_rollback_repairs_rule(
    const struct exchange *exchange, const struct rollback_step *step);

/* Make the pending webhook calls, and repeat the attempt. */
void exchange_rollback_call_webhooks(struct exchange *exchange);

/* Respond with the error of writing `step`, and with what the user can do about it. */
void exchange_rollback_fail_step(
    struct exchange *exchange, const struct rollback_step *step, enum err err);

/* -- exchange_rollback_parts.c ----------------------------------------------------------------- */

/* Once per attempt: encode the command, and check that the log would accept it, or else divide the
 * plan. */
bool exchange_rollback_check_size(struct exchange *exchange);

/* Divide the plan. `parts_count` is 0 if it is one entry. */
bool exchange_rollback_divide(struct exchange *exchange);

/* Record the first part of the divided plan for the next attempt. */
bool exchange_rollback_select_part(struct exchange *exchange);

/* Reduce the plan to the selected part. False, without a response: it is another plan. */
bool exchange_rollback_keep_part(struct exchange *exchange);

/* Respond with 413: the command does not fit into one log entry. */
void exchange_rollback_fail_entry(struct exchange *exchange);

/* exchange_rollback_point.c: check that the log knows the state that has just been read. */
bool exchange_rollback_check_point(struct exchange *exchange);

/* -- exchange_rollback_partial.c --------------------------------------------------------------- */

/* Compare the predicted end state with the request, and add a line for each difference. */
bool exchange_rollback_check_result(struct exchange *exchange);

/* Whether a line of the plan is a part that cannot be done, and whether any line is. */
bool exchange_rollback_is_unmet(
    const struct exchange_rollback *rollback, const struct rollback_consequence *line);
bool exchange_rollback_is_partial(const struct exchange_rollback *rollback);

/* Why the plan does too little to be a success; NULL if it is whole, or the user accepts it. */
const char *exchange_rollback_refuses_partial(const struct exchange_rollback *rollback);

#endif
