/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "controllers/job/job.h"
#include "schema/builtin.h"
#include "schema/groups/batch/job_identity.h"
#include "schema/tree.h"
#include "support/crew_rig.h"
#include "support/wire_vector.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

enum { SECOND = 1000 };

static struct crew_rig rig;

static int setup(void **cmocka_state)
{
    static const struct reactor *const reactors[] = {&job_reactor};

    (void)cmocka_state;
    crew_rig_lead(&rig, reactors, 1);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
    return 0;
}

/* Put the Job "j" whose spec has `more`, in YAML, keeping the status of the one before. */
static void put_job(const char *more)
{
    struct doc before = crew_rig_get(&rig, "jobs", "j"), job;
    const struct doc *status = tree_at(&before, "status");
    struct tree tree;
    char yaml[1024];

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: batch/v1, kind: Job, metadata: {name: j, generation: 1}, spec: {%s "
        "template: {metadata: {labels: {a: b}}, spec: {restartPolicy: Never, containers: [{name: "
        "c, image: i}]}}}}",
        more);
    crew_rig_put(&rig, yaml);
    tree_init(&tree, &rig.arena);
    job = crew_rig_get(&rig, "jobs", "j");
    job_identity_fill(&tree, &job, bytes_of_string("u"));
    if (status != NULL) {
        tree_set(&tree, &job, "status", *status);
    }
    assert_int_equal(tree.err, ERR_OK);
    crew_rig_put_doc(&rig, builtin_kind(KIND_JOB), job);
    crew_rig_settle(&rig);
}

static const char *job(const char *path)
{
    static char text[4][512];
    static unsigned next;
    struct doc doc = crew_rig_get(&rig, "jobs", "j");
    char *copy = text[next++ % 4];

    (void)snprintf(copy, sizeof text[0], "%s", crew_rig_text(&rig, &doc, path));
    return copy;
}

/* Whether the Job has a condition with this status and reason. */
static bool has_condition(const char *type, const char *status, const char *reason)
{
    struct doc doc = crew_rig_get(&rig, "jobs", "j");
    const struct doc *conditions = tree_at(&doc, "status.conditions");

    for (uint32_t i = 0; i < tree_count(conditions); i++) {
        const struct doc *condition = &conditions->elements[i];

        if (text_is(tree_text(condition, "type"), type)) {
            return text_is(tree_text(condition, "status"), status) &&
                   text_is(tree_text(condition, "reason"), reason);
        }
    }
    return false;
}

static bool is_open(const struct doc *pod)
{
    struct bytes phase = tree_text(tree_at(pod, "status"), "phase");

    return !text_is(phase, "Succeeded") && !text_is(phase, "Failed");
}

/* Terminate the first running pod (with this index, unless it is negative) without running the
 * controller. */
static void finish_pod(int index, int code)
{
    for (uint32_t i = 0; i < crew_rig_count(&rig, "pods"); i++) {
        struct doc pod = crew_rig_nth(&rig, "pods", i), body;
        const struct doc *annotations = tree_at(&pod, "metadata.annotations");
        char yaml[256], wanted[16];
        struct tree tree;

        (void)snprintf(wanted, sizeof wanted, "%d", index);
        if (!is_open(&pod) ||
            (index >= 0 &&
                !text_is(
                    tree_text(annotations, "batch.kubernetes.io/job-completion-index"), wanted))) {
            continue;
        }
        (void)snprintf(yaml, sizeof yaml,
            "{\"phase\":\"%s\",\"containerStatuses\":[{\"name\":\"c\",\"restartCount\":0,\"state\":"
            "{\"terminated\":{\"exitCode\":%d}}}]}",
            code == 0 ? "Succeeded" : "Failed", code);
        body = wire_vector_json(yaml, &rig.arena);
        tree_init(&tree, &rig.arena);
        tree_set(&tree, &pod, "status", body);
        crew_rig_put_doc(&rig, builtin_kind(KIND_POD), pod);
        return;
    }
    fail_msg("no pod runs");
}

static void end_pod(int index, int code)
{
    finish_pod(index, code);
    crew_rig_settle(&rig);
}

static uint32_t count_open(void)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < crew_rig_count(&rig, "pods"); i++) {
        struct doc pod = crew_rig_nth(&rig, "pods", i);

        count += is_open(&pod) && tree_at(&pod, "metadata.deletionTimestamp") == NULL;
    }
    return count;
}

TEST_WITH(a_job_runs_pods_until_enough_have_succeeded, setup, teardown)
{
    struct doc pod;

    put_job("parallelism: 2, completions: 3,");
    assert_int_equal(crew_rig_count(&rig, "pods"), 2);
    pod = crew_rig_nth(&rig, "pods", 0);
    assert_string_equal(crew_rig_text(&rig, &pod, "metadata.ownerReferences.0.kind"), "Job");
    assert_string_equal(
        crew_rig_text(&rig, &pod, "metadata.finalizers.0"), "batch.kubernetes.io/job-tracking");
    assert_string_equal(job("status.active"), "2");
    end_pod(-1, 0);
    assert_string_equal(job("status.succeeded"), "1");
    assert_int_equal(count_open(), 2);
    end_pod(-1, 0);
    assert_int_equal(count_open(), 1);
    end_pod(-1, 0);
    assert_string_equal(job("status.succeeded"), "3");
    assert_string_equal(job("status.active"), "");
    assert_true(has_condition("SuccessCriteriaMet", "True", "CompletionsReached"));
    assert_true(has_condition("Complete", "True", "CompletionsReached"));
    assert_string_not_equal(job("status.completionTime"), "");
    for (uint32_t i = 0; i < 3; i++) {
        pod = crew_rig_nth(&rig, "pods", i);
        assert_null(tree_at(&pod, "metadata.finalizers"));
    }
}

TEST_WITH(lowering_parallelism_deletes_surplus_pods, setup, teardown)
{
    put_job("parallelism: 3, completions: 5,");
    assert_string_equal(job("status.active"), "3");
    put_job("parallelism: 1, completions: 5,");
    assert_string_equal(job("status.active"), "1");
}

TEST_WITH(a_failed_pod_is_replaced_with_backoff_until_the_limit, setup, teardown)
{
    put_job("backoffLimit: 2, parallelism: 1, completions: 1,");
    end_pod(-1, 1);
    assert_string_equal(job("status.failed"), "1");
    assert_int_equal(count_open(), 0);
    crew_rig_wait(&rig, 9 * SECOND);
    assert_int_equal(count_open(), 0);
    crew_rig_wait(&rig, 2 * SECOND);
    assert_int_equal(count_open(), 1);
    end_pod(-1, 1);
    crew_rig_wait(&rig, 12 * SECOND);
    assert_int_equal(count_open(), 0);
    crew_rig_wait(&rig, 10 * SECOND);
    assert_int_equal(count_open(), 1);
    end_pod(-1, 1);
    assert_string_equal(job("status.failed"), "3");
    assert_true(has_condition("Failed", "True", "BackoffLimitExceeded"));
    crew_rig_wait(&rig, 1000 * SECOND);
    assert_int_equal(crew_rig_count(&rig, "pods"), 3);
}

TEST_WITH(a_pod_is_counted_once_despite_conflicts, setup, teardown)
{
    put_job("parallelism: 1, completions: 2,");
    finish_pod(-1, 0);
    crew_rig_turn(&rig);
    assert_true(rig.pending_count > 0);
    /* Somebody wrote the Job meanwhile, as the leader before may have. */
    crew_rig_put_doc(&rig, builtin_kind(KIND_JOB), crew_rig_get(&rig, "jobs", "j"));
    assert_int_equal(crew_rig_commit(&rig), ERR_CONFLICT);
    crew_rig_settle(&rig);
    assert_string_equal(job("status.succeeded"), "1");
    /* Somebody deletes the pod that was counted. */
    for (uint32_t i = 0; i < crew_rig_count(&rig, "pods"); i++) {
        struct doc pod = crew_rig_nth(&rig, "pods", i);

        if (!is_open(&pod)) {
            crew_rig_drop(&rig, "pods", crew_rig_text(&rig, &pod, "metadata.name"));
        }
    }
    crew_rig_settle(&rig);
    assert_string_equal(job("status.succeeded"), "1");
    end_pod(-1, 0);
    assert_true(has_condition("Complete", "True", "CompletionsReached"));
}

TEST_WITH(each_index_succeeds_once, setup, teardown)
{
    struct doc pod;

    put_job("parallelism: 3, completions: 4, completionMode: Indexed,");
    assert_int_equal(count_open(), 3);
    pod = crew_rig_nth(&rig, "pods", 1);
    assert_memory_equal(crew_rig_text(&rig, &pod, "metadata.name"), "j-1-", 4);
    assert_string_equal(crew_rig_text(&rig, &pod, "spec.hostname"), "j-1");
    assert_string_equal(
        crew_rig_text(&rig, &pod, "spec.containers.0.env.0.name"), "JOB_COMPLETION_INDEX");
    end_pod(2, 0);
    assert_string_equal(job("status.completedIndexes"), "2");
    end_pod(0, 0);
    assert_string_equal(job("status.completedIndexes"), "0,2");
    assert_int_equal(count_open(), 2);
    end_pod(1, 0);
    end_pod(3, 0);
    assert_string_equal(job("status.completedIndexes"), "0-3");
    assert_string_equal(job("status.succeeded"), "4");
    assert_true(has_condition("Complete", "True", "CompletionsReached"));
}

TEST_WITH(an_index_past_its_backoff_limit_fails_alone, setup, teardown)
{
    put_job("parallelism: 2, completions: 2, completionMode: Indexed, backoffLimitPerIndex: 1, "
            "backoffLimit: 1000,");
    end_pod(0, 1);
    assert_int_equal(count_open(), 1);
    crew_rig_wait(&rig, 11 * SECOND);
    assert_int_equal(count_open(), 2);
    assert_string_equal(job("status.failed"), "1");
    assert_string_equal(job("status.failedIndexes"), "");
    end_pod(0, 1);
    assert_string_equal(job("status.failedIndexes"), "0");
    assert_string_equal(job("status.failed"), "2");
    crew_rig_wait(&rig, 1000 * SECOND);
    assert_int_equal(count_open(), 1);
    end_pod(1, 0);
    assert_string_equal(job("status.completedIndexes"), "1");
    assert_true(has_condition("Failed", "True", "FailedIndexes"));
}

TEST_WITH(a_failure_policy_fails_the_job_or_ignores_the_failure, setup, teardown)
{
    put_job("backoffLimit: 0, parallelism: 2, completions: 2, podReplacementPolicy: Failed, "
            "podFailurePolicy: {rules: [{action: Ignore, onExitCodes: {operator: In, values: "
            "[7]}}, {action: FailJob, onExitCodes: {operator: In, values: [42]}}]},");
    end_pod(-1, 7);
    assert_string_equal(job("status.failed"), "");
    crew_rig_wait(&rig, 11 * SECOND);
    assert_int_equal(count_open(), 2);
    end_pod(-1, 42);
    assert_true(has_condition("Failed", "True", "PodFailurePolicy"));
    assert_non_null(strstr(job("status.conditions.0.message"),
        "failed with exit code 42 matching FailJob rule at index 1"));
    assert_int_equal(count_open(), 0);
}

TEST_WITH(a_success_policy_can_finish_before_all_indexes, setup, teardown)
{
    put_job("parallelism: 3, completions: 3, completionMode: Indexed, successPolicy: {rules: "
            "[{succeededIndexes: 0-1, succeededCount: 1}]},");
    end_pod(2, 0);
    assert_false(has_condition("SuccessCriteriaMet", "True", "SuccessPolicy"));
    end_pod(1, 0);
    assert_true(has_condition("Complete", "True", "SuccessPolicy"));
    assert_int_equal(count_open(), 0);
    assert_string_equal(job("status.succeeded"), "2");
    assert_string_equal(job("status.failed"), "");
}

TEST_WITH(a_suspended_job_runs_nothing_until_it_is_resumed, setup, teardown)
{
    put_job("parallelism: 2, completions: 2,");
    assert_int_equal(count_open(), 2);
    put_job("parallelism: 2, completions: 2, suspend: true,");
    assert_int_equal(count_open(), 0);
    assert_true(has_condition("Suspended", "True", "JobSuspended"));
    assert_string_equal(job("status.failed"), "");
    put_job("parallelism: 2, completions: 2, suspend: false,");
    assert_int_equal(count_open(), 2);
    assert_true(has_condition("Suspended", "False", "JobResumed"));
}

TEST_WITH(a_job_ends_at_its_deadline_and_is_deleted_after_its_ttl, setup, teardown)
{
    put_job("parallelism: 1, completions: 1, activeDeadlineSeconds: 30, "
            "ttlSecondsAfterFinished: 60,");
    crew_rig_wait(&rig, 31 * SECOND);
    assert_true(has_condition("Failed", "True", "DeadlineExceeded"));
    assert_int_equal(count_open(), 0);
    assert_string_equal(job("status.failed"), "1"); /* Although the pod had no node. */
    crew_rig_wait(&rig, 50 * SECOND);
    assert_string_equal(job("metadata.deletionTimestamp"), "");
    assert_string_equal(job("metadata.name"), "j");
    crew_rig_wait(&rig, 11 * SECOND);
    assert_true(job("metadata.name")[0] == '\0' || job("metadata.deletionTimestamp")[0] != '\0');
}

TEST_WITH(a_job_of_another_manager_is_left_alone, setup, teardown)
{
    put_job("parallelism: 1, completions: 1, managedBy: example.com/queue,");
    assert_int_equal(crew_rig_count(&rig, "pods"), 0);
    assert_string_equal(job("status.startTime"), "");
}

TEST_WITH(a_job_of_another_manager_is_deleted_after_its_ttl, setup, teardown)
{
    put_job("managedBy: example.com/queue, ttlSecondsAfterFinished: 0,");
    crew_rig_wait(&rig, 60 * SECOND);
    assert_int_equal(rig.entries, 0);
    crew_rig_put(&rig, "{apiVersion: batch/v1, kind: Job, metadata: {name: j}, spec: {managedBy: "
                       "example.com/queue, ttlSecondsAfterFinished: 60}, "
                       "status: {conditions: [{type: Complete, status: 'True', lastTransitionTime: "
                       "'2020-01-01T00:00:00Z'}]}}");
    crew_rig_settle(&rig);
    assert_string_not_equal(job("metadata.deletionTimestamp"), "");
}

TEST_WITH(pods_left_by_a_job_lose_their_finalizer, setup, teardown)
{
    struct doc pod;

    put_job("parallelism: 1, completions: 1,");
    crew_rig_drop(&rig, "jobs", "j");
    crew_rig_settle(&rig);
    pod = crew_rig_nth(&rig, "pods", 0);
    assert_null(tree_at(&pod, "metadata.finalizers"));
}

TEST_WITH(a_failure_to_create_pods_is_reported_until_it_clears, setup, teardown)
{
    static const char why[] =
        "Error creating: pods \"j-\" is forbidden: error looking up service account default/late: "
        "serviceaccount \"late\" not found";
    struct doc doc, *spec;
    struct tree tree;

    put_job("parallelism: 0, completions: 2,");
    doc = crew_rig_get(&rig, "jobs", "j");
    tree_init(&tree, &rig.arena);
    spec = tree_member(&doc, "spec");
    tree_set(&tree, spec, "parallelism", doc_int(2));
    tree_set(&tree, tree_member(tree_member(spec, "template"), "spec"), "serviceAccountName",
        doc_text("late"));
    assert_int_equal(tree.err, ERR_OK);
    crew_rig_put_doc(&rig, builtin_kind(KIND_JOB), doc);
    crew_rig_wait(&rig, 60000);
    crew_rig_assert_refused(&rig, why);
    assert_string_equal(job("status.active"), "");
    crew_rig_put(&rig, "{apiVersion: v1, kind: ServiceAccount, metadata: {name: late}}");
    crew_rig_wait(&rig, 30000);
    assert_int_equal(crew_rig_count(&rig, "pods"), 2);
    assert_string_equal(job("status.active"), "2");
}

/* Kubernetes has removed the finalizers of the pods x and y, but not yet that of a third one. */
TEST_WITH(pods_that_kubernetes_left_uncounted_count_once, setup, teardown)
{
    struct tree tree = {.arena = &rig.arena};
    struct doc doc, pod;

    put_job("parallelism: 1, completions: 2,");
    finish_pod(-1, 0);
    pod = crew_rig_nth(&rig, "pods", 0);
    doc = crew_rig_get(&rig, "jobs", "j");
    tree_set(&tree, &doc, "status",
        *yaml_doc("{uncountedTerminatedPods: {succeeded: [x, '%s'], failed: ['y']}}",
            crew_rig_text(&rig, &pod, "metadata.uid")));
    crew_rig_put_doc(&rig, builtin_kind(KIND_JOB), doc);
    crew_rig_settle(&rig);
    assert_string_equal(job("status.succeeded"), "2");
    assert_string_equal(job("status.failed"), "1");
    assert_int_equal(crew_rig_count(&rig, "pods"), 1);
}

TEST_WITH(deleted_pods_are_replaced_with_a_growing_back_off, setup, teardown)
{
    struct tree tree = {.arena = &rig.arena};

    put_job("");
    for (uint64_t delay_s = 10; delay_s <= 40; delay_s *= 2) {
        struct doc pod = crew_rig_nth(&rig, "pods", 0);
        struct doc *metadata = tree_object_in(&tree, &pod, "metadata");

        tree_set(&tree, metadata, "deletionTimestamp", doc_text("2020-01-01T00:00:00Z"));
        tree_set(&tree, metadata, "deletionGracePeriodSeconds", doc_int(0));
        crew_rig_put_doc(&rig, builtin_kind(KIND_POD), pod);
        crew_rig_wait(&rig, (delay_s - 1) * SECOND);
        assert_int_equal(crew_rig_count(&rig, "pods"), 0);
        crew_rig_wait(&rig, SECOND);
        assert_int_equal(count_open(), 1);
    }
    assert_string_equal(job("status.failed"), "3");
}
