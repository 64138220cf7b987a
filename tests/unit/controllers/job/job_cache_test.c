/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/job/job_impl.h"

#include "base/text.h"
#include "controllers/lookup.h"
#include "schema/builtin.h"
#include "support/fresh_reconcile.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

#define FORMAT(...) ((const char *)text_format(&rig.arena, __VA_ARGS__).base)
#define UID "11111111-1111-4111-8111-111111111111"

enum { STEPS = 250 };

static struct crew_rig rig;
static struct dice dice;
static unsigned cached; /* Reconciles that found a cache. */

static unsigned roll(unsigned count)
{
    return (unsigned)dice_below(&dice, count);
}

static enum err compare(const struct reactor_input *input, struct reaction *out_reaction)
{
    cached += key_cache_get(*input->memory, input->key) != NULL;
    return fresh_reconcile_compare(&job_reactor, input, out_reaction);
}

static void set_spec(const char *field, struct doc value)
{
    struct tree tree = {.arena = &rig.arena};
    struct doc job = crew_rig_get(&rig, "jobs", "j");

    tree_set(&tree, tree_object_in(&tree, &job, "spec"), field, value);
    crew_rig_put_doc(&rig, builtin_kind(KIND_JOB), job);
}

/* An orphan or a pod of the Job, whose index may be taken already, or invalid. */
static void add_pod(unsigned number)
{
    const char *phase = roll(3) == 0 ? "Failed" : "Pending";
    const char *owner =
        roll(3) == 0 ? ""
                     : "{apiVersion: batch/v1, kind: Job, name: j, controller: true, uid: " UID "}";

    crew_rig_put(&rig,
        FORMAT("{apiVersion: v1, kind: Pod, metadata: {name: p%u, labels: {job: j}, finalizers: "
               "[" JOB_FINALIZER "], ownerReferences: [%s], annotations: {" JOB_INDEX ": '%d'}}, "
               "spec: {containers: [{name: c, image: i}]}, status: {phase: %s}}",
            number, owner, (int)roll(12) - 2, phase));
}

static void report(struct doc pod, const char *phase)
{
    struct tree tree = {.arena = &rig.arena};
    struct doc now = lookup_now(&(struct reactor_input){.now_ms = rig.now_ms}, &tree);
    const char *ready = roll(3) == 0 ? "False" : "True";

    tree_set(&tree, tree_object_in(&tree, &pod, "spec"), "nodeName", doc_text("node"));
    tree_set(&tree, &pod, "status",
        wire_vector_json(FORMAT("{\"phase\":\"%s\",\"conditions\":[{\"type\":\"Ready\",\"status\":"
                                "\"%s\",\"lastTransitionTime\":\"%.*s\"}],\"containerStatuses\":"
                                "[{\"name\":\"c\",\"restartCount\":%u}]}",
                             phase, ready, TEXT_OF(doc_bytes(&now)), roll(4) / 3),
            &rig.arena));
    crew_rig_put_doc(&rig, builtin_kind(KIND_POD), pod);
}

static void change_pod(void)
{
    struct tree tree = {.arena = &rig.arena};
    struct doc now = lookup_now(&(struct reactor_input){.now_ms = rig.now_ms}, &tree);
    struct doc pod = crew_rig_nth(&rig, "pods", roll(crew_rig_count(&rig, "pods") + 1));
    struct bytes phase = tree_text(&pod, "status.phase");
    bool is_over = text_is(phase, "Succeeded") || text_is(phase, "Failed") ||
                   tree_at(&pod, "metadata.deletionTimestamp") != NULL;
    unsigned choice = roll(20);
    struct doc *metadata;

    if (pod.type == DOC_NULL || (is_over && choice >= 10)) {
        return;
    }
    if (is_over) {
        crew_rig_drop(&rig, "pods", crew_rig_text(&rig, &pod, "metadata.name"));
        return;
    }
    metadata = tree_object_in(&tree, &pod, "metadata");
    if (choice == 0) {
        tree_set(&tree, metadata, roll(2) == 0 ? "labels" : "annotations", doc_object());
    } else if (choice == 1) {
        tree_set(&tree, metadata, "deletionTimestamp", now);
        tree_set(&tree, metadata, "deletionGracePeriodSeconds", doc_int(30));
    }
    if (choice < 9) {
        report(pod, "Running");
    } else if (choice < 14) {
        report(pod, "Failed");
    } else {
        report(pod, "Succeeded");
    }
}

static void change_randomly(const char *spec, const char *restart_policy)
{
    struct reactor compared = job_reactor;

    compared.react = compare;
    cached = 0;
    dice = dice_start("job_cache", 1);
    crew_rig_lead(&rig, (const struct reactor *const[]){&compared}, 1);
    crew_rig_put(&rig,
        FORMAT("{apiVersion: batch/v1, kind: Job, metadata: {name: j, uid: " UID "}, spec: {%s, "
               "parallelism: 12, completions: 60, manualSelector: true, selector: {matchLabels: "
               "{job: j}}, template: {metadata: {labels: {job: j}}, spec: {restartPolicy: %s, "
               "containers: [{name: c, image: i}]}}}}",
            spec, restart_policy));
    for (unsigned step = 0; step < STEPS; step++) {
        unsigned choice = roll(100);

        if (step == STEPS - STEPS / 10) {
            set_spec("activeDeadlineSeconds", doc_int(1));
        } else if (choice < 2) {
            set_spec("parallelism", doc_int(8 + roll(8)));
        } else if (choice < 6) {
            add_pod(step);
        } else if (choice < 25) {
            rig.now_ms += 7000;
        } else {
            change_pod();
        }
        if (roll(3) > 0) {
            crew_rig_settle(&rig);
        }
        arena_reset(&rig.arena);
    }
    assert_in_range(cached, STEPS / 10, UINT32_MAX);
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
}

TEST(the_cache_gives_the_decisions_of_a_full_reconcile)
{
    change_randomly("backoffLimit: 1000", "Never");
}

TEST(the_cache_gives_the_same_decisions_when_the_job_reaches_its_limit)
{
    change_randomly("backoffLimit: 12, podReplacementPolicy: Failed", "OnFailure");
}

TEST(the_cache_gives_the_same_decisions_for_an_indexed_job)
{
    change_randomly("backoffLimit: 1000, completionMode: Indexed", "Never");
    change_randomly(
        "backoffLimitPerIndex: 1, completionMode: Indexed, podReplacementPolicy: Failed", "Never");
}

TEST(the_restarts_of_cached_pods_count_towards_the_limit)
{
    struct doc job;

    crew_rig_lead(&rig, (const struct reactor *const[]){&job_reactor}, 1);
    crew_rig_put(&rig,
        "{apiVersion: batch/v1, kind: Job, metadata: {name: j}, spec: {backoffLimit: 2, "
        "parallelism: 3, completions: 60, manualSelector: true, selector: {matchLabels: {job: j}}, "
        "template: {metadata: {labels: {job: j}}, spec: {restartPolicy: OnFailure, containers: "
        "[{name: c, image: i}]}}}}");
    for (uint32_t i = 0; i < 2; i++) {
        struct tree tree = {.arena = &rig.arena};
        struct doc pod;

        crew_rig_settle(&rig);
        pod = crew_rig_nth(&rig, "pods", i);
        tree_set(&tree, &pod, "status",
            wire_vector_json(
                "{\"containerStatuses\":[{\"name\":\"c\",\"restartCount\":1}]}", &rig.arena));
        crew_rig_put_doc(&rig, builtin_kind(KIND_POD), pod);
    }
    crew_rig_settle(&rig);
    job = crew_rig_get(&rig, "jobs", "j");
    assert_string_equal(
        crew_rig_text(&rig, &job, "status.conditions.0.reason"), "BackoffLimitExceeded");
    assert_string_equal(crew_rig_text(&rig, &job, "status.conditions.1.type"), "Failed");
    assert_int_equal(crew_rig_count(&rig, "pods"), 0);
    crew_rig_deinit(&rig);
}
