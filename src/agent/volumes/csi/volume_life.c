/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/csi/volume_life.h"

#include "base/backoff.h"
#include "base/check.h"

#define TO(phase) (1u << VOLUME_##phase)

static const unsigned TRANSITIONS[] = {
    [VOLUME_DETACHED] = TO(RESTORED) | TO(ATTACHING),
    [VOLUME_RESTORED] = TO(ATTACHING) | TO(UNSTAGING),
    [VOLUME_ATTACHING] = TO(STAGING) | TO(STAGED) | TO(UNSTAGING) | TO(DETACHED),
    [VOLUME_STAGING] = TO(ATTACHING) | TO(STAGED) | TO(UNSTAGING) | TO(DETACHED),
    [VOLUME_STAGED] = TO(ATTACHING) | TO(EXPANDING) | TO(UNSTAGING),
    [VOLUME_EXPANDING] = TO(STAGED),
    [VOLUME_UNSTAGING] = TO(ATTACHING) | TO(DETACHED),
};
_Static_assert(sizeof TRANSITIONS / sizeof *TRANSITIONS == VOLUME_PHASES, "one row per phase");

struct step {
    struct volume_life *life;
    const struct volume_input *input;
    struct volume_output *output;
};

static void move(struct volume_life *life, enum volume_phase phase)
{
    CHECK(phase == life->phase || (TRANSITIONS[life->phase] >> phase & 1) != 0);
    life->phase = phase;
}

static void back_off(const struct step *step, struct volume_backoff *backoff)
{
    bool is_unsent = step->input->outcome == CSI_OUTCOME_NOT_SENT && backoff == &step->life->retry;
    uint64_t max_ms = is_unsent ? VOLUME_RETRY_UNSENT_MAX_MS : VOLUME_RETRY_MAX_MS;

    backoff->not_before_ms =
        step->input->now_ms + backoff_exact(VOLUME_RETRY_FIRST_MS, max_ms, backoff->failures++);
}

/* Whether the back-off is over. If not, ask to be woken then. */
static bool is_due(const struct step *step, const struct volume_backoff *backoff)
{
    if (step->input->now_ms >= backoff->not_before_ms) {
        return true;
    }
    step->output->wake_at_ms = backoff->not_before_ms;
    return false;
}

static void start(const struct step *step, enum volume_phase phase, enum volume_action action)
{
    move(step->life, phase);
    step->life->running = action;
    step->output->action = action;
}

/* -- Results ----------------------------------------------------------------------------------- */

static void finish_attach(const struct step *step)
{
    if (step->input->outcome != CSI_OUTCOME_DONE) {
        /* The attacher has its own back-off. */
        step->life->retry.not_before_ms = step->input->now_ms + VOLUME_RETRY_FIRST_MS;
        step->life->is_attached = false;
        step->output->has_failed = true;
    } else if (step->life->is_attached) {
        move(step->life, VOLUME_STAGED);
    } else if (step->input->demand.is_used) {
        step->life->is_attached = true;
        start(step, VOLUME_STAGING, VOLUME_DO_STAGE);
    }
}

static void finish_stage(const struct step *step)
{
    struct volume_life *life = step->life;
    enum csi_outcome outcome = step->input->outcome;

    if (outcome == CSI_OUTCOME_DONE) {
        life->staging = VOLUME_WAS_STAGED;
        move(life, VOLUME_STAGED);
        return;
    }
    if (life->staging != VOLUME_WAS_STAGED && outcome != CSI_OUTCOME_NOT_SENT) {
        life->staging = outcome == CSI_OUTCOME_UNCERTAIN ? VOLUME_MAYBE_STAGED : VOLUME_NOT_STAGED;
    }
    back_off(step, &life->retry);
    step->output->has_failed = true;
}

/* FAILED_PRECONDITION must not be retried: CSI spec, "NodeExpandVolume Errors". */
static void finish_expand(const struct step *step)
{
    struct volume_life *life = step->life;
    enum csi_outcome outcome = step->input->outcome;
    bool is_final = csi_outcome_is_final_error(outcome);
    /* The resizer takes up a smaller request only after the node has given up the larger one. */
    bool is_given_up = outcome == CSI_OUTCOME_INFEASIBLE ||
                       (is_final && life->has_resize_failed && step->input->demand.is_resize_stale);

    move(life, VOLUME_STAGED);
    back_off(step, &life->resize_retry);
    life->has_resize_failed |= is_final;
    life->is_resize_refused = outcome == CSI_OUTCOME_PRECONDITION;
    if (outcome == CSI_OUTCOME_DONE || is_given_up) {
        life->resize_retry.not_before_ms += VOLUME_RESIZE_SETTLE_MS;
        step->output->report = is_given_up ? VOLUME_RESIZE_INFEASIBLE : VOLUME_RESIZE_DONE;
    } else {
        step->output->report = VOLUME_RESIZE_FAILED;
    }
}

static void finish_unstage(const struct step *step)
{
    if (step->input->outcome == CSI_OUTCOME_DONE) {
        step->life->staging = VOLUME_NOT_STAGED;
        step->life->is_resize_refused = false;
    } else {
        back_off(step, &step->life->retry);
    }
}

static void finish(const struct step *step)
{
    static void (*const handlers[VOLUME_ACTIONS])(const struct step *) = {
        [VOLUME_DO_ATTACH] = finish_attach,
        [VOLUME_DO_STAGE] = finish_stage,
        [VOLUME_DO_EXPAND] = finish_expand,
        [VOLUME_DO_UNSTAGE] = finish_unstage,
    };

    step->life->running = VOLUME_DO_NOTHING;
    handlers[step->input->finished](step);
}

/* -- The next action --------------------------------------------------------------------------- */

/* See CSI spec, "RPC Interactions and Reference Counting". */
static void tear_down(const struct step *step)
{
    struct volume_life *life = step->life;

    life->running = VOLUME_DO_NOTHING; /* A wait for the attachment is abandoned. */
    if (life->staging == VOLUME_NOT_STAGED) {
        move(life, VOLUME_DETACHED);
        step->output->action = VOLUME_DO_DETACH;
        return;
    }
    if (life->phase != VOLUME_UNSTAGING) {
        move(life, VOLUME_UNSTAGING);
        life->retry = (struct volume_backoff){0};
    }
    if (is_due(step, &life->retry)) {
        start(step, VOLUME_UNSTAGING, VOLUME_DO_UNSTAGE);
    }
}

/* Each attempt to stage checks the attachment first, because the CSIDriver may have changed. */
static void set_up(const struct step *step)
{
    struct volume_life *life = step->life;
    bool needs_attachment = step->input->demand.needs_attachment;
    bool was_staged = life->phase == VOLUME_STAGED;

    if (life->phase != VOLUME_ATTACHING && life->phase != VOLUME_STAGING) {
        move(life, VOLUME_ATTACHING);
        life->retry = (struct volume_backoff){0};
    }
    if ((life->running == VOLUME_DO_ATTACH && needs_attachment) || !is_due(step, &life->retry)) {
        return;
    }
    life->is_attached &= was_staged;
    life->is_check_due = false;
    if (needs_attachment) {
        start(step, VOLUME_ATTACHING, VOLUME_DO_ATTACH);
    } else {
        start(step, VOLUME_STAGING, VOLUME_DO_STAGE);
    }
}

static void resize(const struct step *step)
{
    struct volume_life *life = step->life;
    int64_t bytes = step->input->demand.resize_bytes;

    if (bytes == 0) {
        return;
    }
    if (bytes != life->resize_bytes) {
        life->resize_bytes = bytes;
        life->resize_retry = (struct volume_backoff){0};
        life->is_resize_refused = false;
        life->has_resize_failed = false;
    }
    if (!life->is_resize_refused && is_due(step, &life->resize_retry)) {
        start(step, VOLUME_EXPANDING, VOLUME_DO_EXPAND);
    }
}

void volume_life_restore(struct volume_life *life)
{
    *life = (struct volume_life){.staging = VOLUME_WAS_STAGED};
    move(life, VOLUME_RESTORED);
}

void volume_life_request_check(struct volume_life *life)
{
    life->is_check_due |= volume_life_is_ready(life);
}

/* Only one call for a volume may be in flight: CSI spec, "Concurrency". */
void volume_life_step(
    struct volume_life *life, const struct volume_input *input, struct volume_output *out_output)
{
    const struct step step = {.life = life, .input = input, .output = out_output};

    CHECK(input->finished != VOLUME_DO_DETACH);
    CHECK(input->outcome < CSI_OUTCOMES);
    *out_output = (struct volume_output){0};
    life->is_check_due &= input->demand.needs_attachment;
    if (input->finished != VOLUME_DO_NOTHING && input->finished == life->running) {
        finish(&step);
    }
    if (life->running != VOLUME_DO_NOTHING && life->running != VOLUME_DO_ATTACH) {
        return;
    }
    if (!input->demand.is_used) {
        tear_down(&step);
    } else if (life->phase == VOLUME_STAGED && !life->is_check_due &&
               (life->is_attached || !input->demand.needs_attachment)) {
        resize(&step);
    } else if (input->demand.is_requested) {
        set_up(&step);
    }
}

bool volume_life_is_ready(const struct volume_life *life)
{
    return (life->phase == VOLUME_STAGED || life->phase == VOLUME_EXPANDING) && !life->is_check_due;
}
