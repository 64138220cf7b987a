/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/csi/volume_life.h"

#include "unit/unit.h"

static struct volume_life life;
static struct volume_input input;
static struct volume_output output;

static enum volume_action finish(enum volume_action action, enum csi_outcome outcome)
{
    input.finished = action;
    input.outcome = outcome;
    volume_life_step(&life, &input, &output);
    return output.action;
}

static enum volume_action tick(uint64_t ms)
{
    input.now_ms += ms;
    return finish(VOLUME_DO_NOTHING, CSI_OUTCOME_DONE);
}

/* Bring a volume into the phase, with that phase's action running. */
static void reach(enum volume_phase phase)
{
    life = (struct volume_life){0};
    input = (struct volume_input){.now_ms = 1000};
    if (phase == VOLUME_RESTORED) {
        volume_life_restore(&life);
        input.demand.is_used = true;
    }
    if (phase >= VOLUME_ATTACHING) {
        input.demand =
            (struct volume_demand){.is_used = true, .is_requested = true, .needs_attachment = true};
        assert_int_equal(tick(0), VOLUME_DO_ATTACH);
    }
    if (phase >= VOLUME_STAGING) {
        assert_int_equal(finish(VOLUME_DO_ATTACH, CSI_OUTCOME_DONE), VOLUME_DO_STAGE);
    }
    if (phase >= VOLUME_STAGED) {
        assert_int_equal(finish(VOLUME_DO_STAGE, CSI_OUTCOME_DONE), VOLUME_DO_NOTHING);
    }
    input.demand.resize_bytes = phase == VOLUME_EXPANDING ? 2 : 0;
    input.demand.is_used &= phase != VOLUME_UNSTAGING;
    (void)tick(0);
    assert_int_equal(life.phase, phase);
}

enum stimulus {
    NO_POD,
    RESTORED_POD,
    POD,
    POD_WITHOUT_ATTACHMENT,
    RESIZE,
    ATTACH_DONE,
    ATTACH_FAILED,
    STAGE_DONE,
    STAGE_FAILED,
    EXPAND_DONE,
    EXPAND_FAILED,
    UNSTAGE_DONE,
    UNSTAGE_FAILED,
    STIMULI
};

static void apply(enum stimulus stimulus)
{
    static const struct {
        enum volume_action action;
        enum csi_outcome outcome;
    } results[STIMULI] = {
        [ATTACH_DONE] = {VOLUME_DO_ATTACH, CSI_OUTCOME_DONE},
        [ATTACH_FAILED] = {VOLUME_DO_ATTACH, CSI_OUTCOME_FAILED},
        [STAGE_DONE] = {VOLUME_DO_STAGE, CSI_OUTCOME_DONE},
        [STAGE_FAILED] = {VOLUME_DO_STAGE, CSI_OUTCOME_FAILED},
        [EXPAND_DONE] = {VOLUME_DO_EXPAND, CSI_OUTCOME_DONE},
        [EXPAND_FAILED] = {VOLUME_DO_EXPAND, CSI_OUTCOME_FAILED},
        [UNSTAGE_DONE] = {VOLUME_DO_UNSTAGE, CSI_OUTCOME_DONE},
        [UNSTAGE_FAILED] = {VOLUME_DO_UNSTAGE, CSI_OUTCOME_FAILED},
    };

    if (stimulus >= ATTACH_DONE) {
        (void)finish(results[stimulus].action, results[stimulus].outcome);
        return;
    }
    input.demand = (struct volume_demand){.is_used = stimulus != NO_POD,
        .is_requested = stimulus >= POD,
        .needs_attachment = stimulus != POD_WITHOUT_ATTACHMENT,
        .resize_bytes = stimulus == RESIZE ? 2 : 0};
    (void)tick(0);
}

struct transition {
    enum volume_phase phase;
    enum stimulus stimulus;
    enum volume_phase next;
    enum volume_action action;
};

/* Any other pair keeps the phase, and starts nothing. */
static const struct transition transitions[] = {
    {VOLUME_DETACHED, NO_POD, VOLUME_DETACHED, VOLUME_DO_DETACH},
    {VOLUME_DETACHED, POD, VOLUME_ATTACHING, VOLUME_DO_ATTACH},
    {VOLUME_DETACHED, POD_WITHOUT_ATTACHMENT, VOLUME_STAGING, VOLUME_DO_STAGE},
    {VOLUME_DETACHED, RESIZE, VOLUME_ATTACHING, VOLUME_DO_ATTACH},
    {VOLUME_DETACHED, ATTACH_DONE, VOLUME_DETACHED, VOLUME_DO_DETACH},
    {VOLUME_DETACHED, ATTACH_FAILED, VOLUME_DETACHED, VOLUME_DO_DETACH},
    {VOLUME_DETACHED, STAGE_DONE, VOLUME_DETACHED, VOLUME_DO_DETACH},
    {VOLUME_DETACHED, STAGE_FAILED, VOLUME_DETACHED, VOLUME_DO_DETACH},
    {VOLUME_DETACHED, EXPAND_DONE, VOLUME_DETACHED, VOLUME_DO_DETACH},
    {VOLUME_DETACHED, EXPAND_FAILED, VOLUME_DETACHED, VOLUME_DO_DETACH},
    {VOLUME_DETACHED, UNSTAGE_DONE, VOLUME_DETACHED, VOLUME_DO_DETACH},
    {VOLUME_DETACHED, UNSTAGE_FAILED, VOLUME_DETACHED, VOLUME_DO_DETACH},
    {VOLUME_RESTORED, NO_POD, VOLUME_UNSTAGING, VOLUME_DO_UNSTAGE},
    {VOLUME_RESTORED, POD, VOLUME_ATTACHING, VOLUME_DO_ATTACH},
    {VOLUME_RESTORED, POD_WITHOUT_ATTACHMENT, VOLUME_STAGING, VOLUME_DO_STAGE},
    {VOLUME_RESTORED, RESIZE, VOLUME_ATTACHING, VOLUME_DO_ATTACH},
    {VOLUME_ATTACHING, NO_POD, VOLUME_DETACHED, VOLUME_DO_DETACH},
    {VOLUME_ATTACHING, POD_WITHOUT_ATTACHMENT, VOLUME_STAGING, VOLUME_DO_STAGE},
    {VOLUME_ATTACHING, ATTACH_DONE, VOLUME_STAGING, VOLUME_DO_STAGE},
    {VOLUME_STAGING, STAGE_DONE, VOLUME_STAGED, VOLUME_DO_NOTHING},
    {VOLUME_STAGED, NO_POD, VOLUME_UNSTAGING, VOLUME_DO_UNSTAGE},
    {VOLUME_STAGED, RESIZE, VOLUME_EXPANDING, VOLUME_DO_EXPAND},
    {VOLUME_EXPANDING, EXPAND_DONE, VOLUME_STAGED, VOLUME_DO_NOTHING},
    {VOLUME_EXPANDING, EXPAND_FAILED, VOLUME_STAGED, VOLUME_DO_NOTHING},
    {VOLUME_UNSTAGING, UNSTAGE_DONE, VOLUME_DETACHED, VOLUME_DO_DETACH},
};

static struct transition expected_of(enum volume_phase phase, enum stimulus stimulus)
{
    for (size_t i = 0; i < sizeof transitions / sizeof *transitions; i++) {
        if (transitions[i].phase == phase && transitions[i].stimulus == stimulus) {
            return transitions[i];
        }
    }
    return (struct transition){phase, stimulus, phase, VOLUME_DO_NOTHING};
}

TEST(every_pair_of_phase_and_input)
{
    for (enum volume_phase phase = 0; phase < VOLUME_PHASES; phase++) {
        for (enum stimulus stimulus = 0; stimulus < STIMULI; stimulus++) {
            const struct transition expected = expected_of(phase, stimulus);

            reach(phase);
            apply(stimulus);
            if (life.phase != expected.next || output.action != expected.action) {
                fail_msg("phase %d and stimulus %d lead to phase %d and action %d", phase, stimulus,
                    life.phase, output.action);
            }
        }
    }
}

/* The cases of Kubernetes' "CSI NodeStage error cases". */
TEST(a_volume_is_unstaged_only_if_it_may_be_staged)
{
    static const struct {
        enum csi_outcome first, second;
        enum volume_action expected;
    } cases[] = {
        {CSI_OUTCOME_INFEASIBLE, CSI_OUTCOME_FAILED, VOLUME_DO_DETACH},
        {CSI_OUTCOME_UNCERTAIN, CSI_OUTCOME_INFEASIBLE, VOLUME_DO_DETACH},
        {CSI_OUTCOME_NOT_SENT, CSI_OUTCOME_NOT_SENT, VOLUME_DO_DETACH},
        {CSI_OUTCOME_FAILED, CSI_OUTCOME_UNCERTAIN, VOLUME_DO_UNSTAGE},
        {CSI_OUTCOME_UNCERTAIN, CSI_OUTCOME_NOT_SENT, VOLUME_DO_UNSTAGE},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        reach(VOLUME_STAGING);
        input.demand.needs_attachment = false;
        assert_int_equal(finish(VOLUME_DO_STAGE, cases[i].first), VOLUME_DO_NOTHING);
        assert_true(output.has_failed);
        assert_int_equal(tick(output.wake_at_ms - input.now_ms), VOLUME_DO_STAGE);
        input.demand.is_used = false;
        assert_int_equal(finish(VOLUME_DO_STAGE, cases[i].second), cases[i].expected);
    }
}

TEST(unstaging_backs_off_but_a_new_pod_does_not_wait_for_that)
{
    uint64_t expected_ms = VOLUME_RETRY_FIRST_MS;

    reach(VOLUME_UNSTAGING);
    for (int i = 0; i < 40; i++) {
        assert_int_equal(finish(VOLUME_DO_UNSTAGE, CSI_OUTCOME_FAILED), VOLUME_DO_NOTHING);
        assert_int_equal(output.wake_at_ms - input.now_ms, expected_ms);
        assert_int_equal(tick(expected_ms - 1), VOLUME_DO_NOTHING);
        assert_int_equal(tick(1), VOLUME_DO_UNSTAGE);
        expected_ms = expected_ms * 2 < VOLUME_RETRY_MAX_MS ? expected_ms * 2 : VOLUME_RETRY_MAX_MS;
    }
    input.demand.is_used = true;
    assert_int_equal(finish(VOLUME_DO_UNSTAGE, CSI_OUTCOME_FAILED), VOLUME_DO_ATTACH);
    assert_int_equal(finish(VOLUME_DO_ATTACH, CSI_OUTCOME_DONE), VOLUME_DO_STAGE);
    input.demand.is_used = false;
    assert_int_equal(finish(VOLUME_DO_STAGE, CSI_OUTCOME_FAILED), VOLUME_DO_UNSTAGE);
}

TEST(a_staged_volume_is_attached_when_its_driver_comes_to_need_that)
{
    reach(VOLUME_ATTACHING);
    input.demand.needs_attachment = false;
    assert_int_equal(tick(0), VOLUME_DO_STAGE);
    assert_int_equal(finish(VOLUME_DO_STAGE, CSI_OUTCOME_DONE), VOLUME_DO_NOTHING);
    input.demand.needs_attachment = true;
    assert_int_equal(tick(0), VOLUME_DO_ATTACH);
    assert_false(volume_life_is_ready(&life));
    input.demand.is_used = false;
    assert_int_equal(tick(0), VOLUME_DO_UNSTAGE);
}

TEST(a_failed_expansion_is_reported_and_leaves_the_volume_ready)
{
    static const enum volume_resize_report reports[CSI_OUTCOMES] = {
        [CSI_OUTCOME_DONE] = VOLUME_RESIZE_DONE,
        [CSI_OUTCOME_NOT_SENT] = VOLUME_RESIZE_FAILED,
        [CSI_OUTCOME_UNCERTAIN] = VOLUME_RESIZE_FAILED,
        [CSI_OUTCOME_FAILED] = VOLUME_RESIZE_FAILED,
        [CSI_OUTCOME_INFEASIBLE] = VOLUME_RESIZE_INFEASIBLE,
        [CSI_OUTCOME_PRECONDITION] = VOLUME_RESIZE_FAILED};

    for (enum csi_outcome outcome = 0; outcome < CSI_OUTCOMES; outcome++) {
        reach(VOLUME_EXPANDING);
        assert_int_equal(finish(VOLUME_DO_EXPAND, outcome), VOLUME_DO_NOTHING);
        assert_int_equal(output.report, reports[outcome]);
        assert_false(output.has_failed);
        assert_true(volume_life_is_ready(&life));
        assert_int_equal(tick(VOLUME_RETRY_MAX_MS),
            outcome == CSI_OUTCOME_PRECONDITION ? VOLUME_DO_NOTHING : VOLUME_DO_EXPAND);
    }
    input.demand.resize_bytes++;
    assert_int_equal(tick(0), VOLUME_DO_EXPAND);
}

TEST(a_failing_expansion_is_given_up_for_a_smaller_request)
{
    reach(VOLUME_EXPANDING);
    for (int i = 0; i < 3; i++) {
        input.demand.is_resize_stale = i != 1;
        (void)finish(VOLUME_DO_EXPAND, CSI_OUTCOME_FAILED);
        assert_int_equal(output.report, i == 2 ? VOLUME_RESIZE_INFEASIBLE : VOLUME_RESIZE_FAILED);
        (void)tick(VOLUME_RETRY_MAX_MS);
    }
}
