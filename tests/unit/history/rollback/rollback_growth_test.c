/* SPDX-License-Identifier: Apache-2.0 */
#include "support/work.h"
#include "unit/history/rollback/planner_rig.h"

#define PUT(...) put((const char *)text_format(&one.arena, __VA_ARGS__).base)
#define OWNED                                                                                      \
    "metadata: {name: a%u, ownerReferences: [{apiVersion: apps/v1, kind: %s, name: a%u, uid: %s, " \
    "controller: true}]}"

static const char *name_of(unsigned number)
{
    return (const char *)text_format(&one.arena, "a%u", number).base;
}

static const char *uid_of(const char *resource, unsigned number)
{
    const struct doc object = crew_rig_get(&rig, resource, name_of(number));

    return crew_rig_text(&rig, &object, "metadata.uid");
}

static void put_versioned(unsigned number, int version)
{
    PUT("{apiVersion: v1, kind: ConfigMap, metadata: {name: a%u}, data: {k: v%d}}", number,
        version);
    PUT("{apiVersion: apps/v1, kind: Deployment, metadata: {name: a%u}, spec: {replicas: %d, "
        "minReadySeconds: %d}}",
        number, version, version);
}

/* A ConfigMap, and a Deployment with an autoscaler, a ReplicaSet and a pod that reads the map. */
static void put_applications(unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        put_versioned(i, 1);
        PUT("{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: a%u}, "
            "spec: {maxReplicas: 9, scaleTargetRef: {kind: Deployment, name: a%u}}}",
            i, i);
        PUT("{apiVersion: apps/v1, kind: ReplicaSet, " OWNED "}", i, "Deployment", i,
            uid_of("deployments", i));
        PUT("{apiVersion: v1, kind: Pod, " OWNED ", spec: {containers: [{name: c, image: i, "
            "envFrom: [{configMapRef: {name: a%u}}]}]}}",
            i, "ReplicaSet", i, uid_of("replicasets", i), i);
    }
    look_back();
}

static uint64_t planning_work(const struct rollback_scope *scope, uint32_t steps)
{
    struct rollback_source source = {
        .then = one.then, .arena = &one.arena, .now_text = bytes_of_string("2026-12-21T02:06:05Z")};
    uint64_t before = work_done();

    source.now = one.now = state_view(rig.state);
    assert_int_equal(rollback_plan(&one.rollback, &source, scope, &one.options), ERR_OK);
    assert_int_equal(one.rollback.count, steps);
    return work_done() - before;
}

static uint64_t restoring_work(unsigned count)
{
    const struct rollback_step *last;
    uint64_t work;

    (void)setup(NULL);
    put_applications(count);
    for (unsigned i = 0; i < count; i++) {
        put_versioned(i, 2);
    }
    one.options.restarts = true;
    work = planning_work(&one.scope, 2 * count);
    last = &one.rollback.steps[2 * count - 1];
    assert_string_equal(crew_rig_text(&rig, &last->wanted, "spec.replicas"), "2");
    assert_non_null(tree_at(&last->wanted, "spec.template.metadata.annotations"));
    (void)teardown(NULL);
    return work;
}

TEST(planning_autoscaled_and_restarted_workloads_takes_linear_work)
{
    assert_in_range(restoring_work(100), 1, 13 * restoring_work(10));
}

static uint64_t undeleting_work(unsigned count)
{
    struct rollback_scope scopes[100];
    uint64_t work;

    (void)setup(NULL);
    put_applications(count);
    for (unsigned i = 0; i < count; i++) {
        crew_rig_drop(&rig, "deployments", name_of(i));
        crew_rig_drop(&rig, "replicasets", name_of(i));
        scopes[i] = (struct rollback_scope){.kind = builtin_kind(KIND_DEPLOYMENT),
            .namespace = bytes_of_string("default"),
            .name = bytes_of_string(name_of(i)),
            .also = i + 1 < count ? &scopes[i + 1] : NULL};
    }
    work = planning_work(scopes, 2 * count);
    (void)teardown(NULL);
    return work;
}

TEST(the_dependents_of_many_named_owners_are_planned_once)
{
    assert_in_range(undeleting_work(100), 1, 13 * undeleting_work(10));
}
