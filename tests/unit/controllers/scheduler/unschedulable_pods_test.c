/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/scheduler/unschedulable_pods.h"

#include "support/replayed_scheduler.h"

#define PORT "ports: [{containerPort: 80, hostPort: 80}]"
#define REQUIRED(kind, label)                                                                      \
    "affinity: {" kind ": {requiredDuringSchedulingIgnoredDuringExecution: [{labelSelector: "      \
    "{matchLabels: {" label "}}, topologyKey: kubernetes.io/hostname}]}}"

enum { BACKLOG = POD_QUEUE_SHORT_MAX + 6 };

/* Two nodes with 1 CPU. Each has a pod with a host port and 600m, and n1 has a small one too. */
static void fill(struct scheduler_rig *rig)
{
    static const char *const large = "resources: {requests: {cpu: 600m}}, " PORT;

    replayed_scheduler_init(rig, 1);
    scheduler_rig_add_node(rig, "n0", 1000, 1000, "", "");
    scheduler_rig_add_node(rig, "n1", 1000, 1000, "", "");
    replayed_scheduler_put_pod(rig, "run-0", "app: run", large, "nodeName: n0");
    replayed_scheduler_put_pod(rig, "run-1", "app: run", large, "nodeName: n1");
    replayed_scheduler_put_pod(rig, "small", "app: small", "", "nodeName: n1");
}

/* Delete a pod, and return how many pending pods the scheduler examines for that. */
static uint64_t attempts_after_deleting(struct scheduler_rig *rig, const char *name)
{
    uint64_t before;

    replayed_scheduler_settle(rig);
    before = replayed_scheduler_memory->queue.attempts;
    assert_true(replayed_scheduler_delete(rig, "", "pods", name));
    replayed_scheduler_settle(rig);
    return replayed_scheduler_memory->queue.attempts - before;
}

/* No two of the pending pods are equivalent. */
TEST(a_pod_that_ends_retries_none_that_wait_for_something_else)
{
    static const char *const specs[] = {"nodeSelector: {pool: gpu}",
        REQUIRED("podAntiAffinity", "app: run"), REQUIRED("podAffinity", "app: absent"),
        "topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: "
        "DoNotSchedule, labelSelector: {matchLabels: {app: job}}}]",
        "volumes: [{name: v, persistentVolumeClaim: {claimName: absent}}]",
        "resourceClaims: [{name: e, resourceClaimName: absent}]", "overhead: {cpu: 500m}"};
    struct scheduler_rig rig;

    fill(&rig);
    for (unsigned i = 0; i < BACKLOG; i++) {
        replayed_scheduler_put_pod(&rig, PRINTED("job-%u", i), PRINTED("job: j%u", i),
            PRINTED("resources: {requests: {cpu: %um}}", 1 + i),
            specs[i % (sizeof specs / sizeof specs[0])]);
    }
    assert_int_equal(attempts_after_deleting(&rig, "small"), 0);
    assert_int_equal(replayed_scheduler_memory->queue.unschedulable.groups.count, BACKLOG);
    scheduler_rig_deinit(&rig);
}

TEST(a_free_slot_goes_to_the_most_important_pod_and_retries_no_other)
{
    struct scheduler_rig rig;

    fill(&rig);
    for (unsigned i = 0; i < BACKLOG; i++) {
        replayed_scheduler_put_pod(&rig, PRINTED("job-%u", i), "",
            PRINTED("resources: {requests: {cpu: %um}}", 600 + i),
            i == 40 ? "priority: 1, preemptionPolicy: Never" : "");
    }
    assert_int_equal(attempts_after_deleting(&rig, "run-1"), 1);
    scheduler_rig_assert(&rig, "job-40", "n1", NULL);
    assert_int_equal(attempts_after_deleting(&rig, "run-0"), 1);
    scheduler_rig_assert(&rig, "job-0", "n0", NULL);
    scheduler_rig_deinit(&rig);
}

TEST(one_attempt_stands_for_all_equivalent_pods)
{
    struct scheduler_rig rig;

    fill(&rig);
    for (unsigned i = 0; i < BACKLOG; i++) {
        replayed_scheduler_put_pod(&rig, PRINTED("job-%u", i), PRINTED("job: j%u", i), PORT, "");
    }
    assert_int_equal(attempts_after_deleting(&rig, "small"), 1);
    assert_in_range(attempts_after_deleting(&rig, "run-1"), 2, 3);
    scheduler_rig_assert(&rig, "job-0", "n1", NULL);
    assert_int_equal(replayed_scheduler_memory->queue.unschedulable.groups.count, 1);
    scheduler_rig_deinit(&rig);
}
