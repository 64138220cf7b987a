/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/job/job_impl.h"

#include <stdio.h>

#include "controllers/lookup.h"
#include "controllers/reaction.h"
#include "schema/builtin.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

static struct crew_rig rig;
static struct reaction reaction;
static struct reactor_input input;
static struct view *view;
static char uid[64]; /* The Job's UID. */

static int setup(void **cmocka_state)
{
    struct doc job;

    (void)cmocka_state;
    crew_rig_init(&rig, (const struct reactor *const[]){NULL}, 0);
    crew_rig_put(&rig,
        "{apiVersion: batch/v1, kind: Job, metadata: {name: j}, spec: {selector: {matchLabels: "
        "{job: j}}, template: {metadata: {labels: {job: j}}, spec: {restartPolicy: Never, "
        "containers: [{name: c, image: i}]}}}}");
    job = crew_rig_get(&rig, "jobs", "j");
    snprintf(uid, sizeof uid, "%s", crew_rig_text(&rig, &job, "metadata.uid"));
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    view_release(&view);
    crew_rig_deinit(&rig);
    return 0;
}

/* A pod of the Job; `metadata` may have a finalizer, an index and a time of deletion. */
static void put_pod(const char *name, const char *phase, const char *metadata)
{
    char yaml[900];

    snprintf(yaml, sizeof yaml,
        "{apiVersion: v1, kind: Pod, metadata: {name: %s, labels: {job: j}, ownerReferences: "
        "[{apiVersion: batch/v1, kind: Job, name: j, uid: %s, controller: true}]%s}, spec: "
        "{containers: [{name: c, image: i}]}, status: {phase: %s}}",
        name, uid, metadata, phase);
    crew_rig_put(&rig, yaml);
}

#define TRACKED ", finalizers: [" JOB_FINALIZER "]"
#define INDEX(number) TRACKED ", annotations: {" JOB_INDEX ": '" number "'}"

/* Return the state of a Job reconcile after its pods have been read. */
static struct job_pass read_pods(int64_t indexes)
{
    struct object_key key = object_key_of("batch", "jobs", "default", "j");
    const struct object *object;
    struct job_pass pass = {.input = &input,
        .reaction = &reaction,
        .kind = builtin_kind(KIND_JOB),
        .completions = indexes > 0 ? indexes : -1,
        .is_indexed = indexes > 0};

    view_release(&view);
    view = state_view(rig.state);
    input = (struct reactor_input){.view = view, .arena = &rig.arena};
    reaction = (struct reaction){0};
    tree_init(&pass.tree, &rig.arena);
    assert_int_equal(lookup_object(&input, &key, &pass.job, &object), ERR_OK);
    pass.spec = tree_at(&pass.job, "spec");
    assert_int_equal(job_count_read(&pass, object), ERR_OK);
    return pass;
}

TEST_WITH(running_and_terminating_pods_are_counted_separately, setup, teardown)
{
    static const char *const ending =
        TRACKED ", deletionTimestamp: '2026-01-01T00:00:00Z', deletionGracePeriodSeconds: 30";
    struct job_pass pass;

    put_pod("a", "Running", TRACKED);
    put_pod("b", "Pending", TRACKED);
    put_pod("c", "Running", ending);
    put_pod("d", "Succeeded", TRACKED);
    pass = read_pods(0);
    assert_int_equal(pass.count, 4);
    assert_int_equal(pass.active, 2);
    assert_int_equal(pass.terminating, 1);
    assert_int_equal(reaction.decisions_count, 0);
}

TEST_WITH(a_finished_pod_is_counted_when_its_finalizer_is_removed, setup, teardown)
{
    struct job_pass pass;

    put_pod("a", "Succeeded", TRACKED);
    put_pod("b", "Failed", TRACKED);
    put_pod("c", "Running", TRACKED);
    pass = read_pods(0);
    assert_int_equal(job_count_finished(&pass, false), ERR_OK);
    assert_int_equal(pass.succeeded, 1);
    assert_int_equal(pass.failed, 1);
    assert_int_equal(reaction.decisions_count, 2);
    for (uint32_t i = 0; i < 2; i++) {
        assert_null(tree_at(&reaction.decisions[i].doc, "metadata.finalizers"));
        crew_rig_put_doc(&rig, builtin_kind(KIND_POD), reaction.decisions[i].doc);
    }
    pass = read_pods(0);
    assert_int_equal(job_count_finished(&pass, false), ERR_OK);
    assert_int_equal(pass.succeeded + pass.failed, 0);
    assert_int_equal(reaction.decisions_count, 0);
}

TEST_WITH(an_index_succeeds_once_however_many_pods_did, setup, teardown)
{
    struct job_pass pass;

    put_pod("a", "Succeeded", INDEX("1"));
    put_pod("b", "Succeeded", INDEX("1"));
    put_pod("c", "Succeeded", INDEX("0"));
    put_pod("d", "Succeeded", INDEX("7")); /* There is no such index. */
    pass = read_pods(3);
    assert_int_equal(job_count_finished(&pass, false), ERR_OK);
    assert_int_equal(pass.succeeded, 2);
    assert_true(index_set_has(&pass.done, 0) && index_set_has(&pass.done, 1));
    assert_false(index_set_has(&pass.done, 2));
    assert_int_equal(reaction.decisions_count, 4);
}

TEST_WITH(many_finished_pods_are_counted_over_several_entries, setup, teardown)
{
    struct job_pass pass;
    char name[16];

    for (int i = 0; i <= JOB_COUNT_MAX; i++) {
        snprintf(name, sizeof name, "p%d", i);
        put_pod(name, "Succeeded", TRACKED);
    }
    pass = read_pods(0);
    assert_int_equal(job_count_finished(&pass, false), ERR_OK);
    assert_true(pass.is_more);
    assert_int_equal(pass.succeeded, JOB_COUNT_MAX);
    assert_int_equal(reaction.decisions_count, JOB_COUNT_MAX);
}
