/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/crew_timers.h"

#include "base/crash/activity.h"
#include "controllers/crew_impl.h"
#include "controllers/roster.h"
#include "schema/field/condition.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

#define NODE(name)                                                                                 \
    "{apiVersion: v1, kind: Node, metadata: {name: " name "}, status: {conditions: "               \
    "[{type: Ready, status: 'True'}]}}"

static struct crew_rig rig;

/* A follower with two nodes. */
static int setup(void **state)
{
    static const struct reactor *const reactors[] = {&node_health_reactor, &pod_garbage_reactor};

    (void)state;
    crew_rig_init(&rig, reactors, 2);
    crew_rig_put(&rig, NODE("a"));
    crew_rig_put(&rig, NODE("b"));
    crew_rig_put(&rig, "{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: a, "
                       "namespace: kube-node-lease}}");
    crew_rig_turn(&rig);
    crew_timers_keep(rig.crew, true);
    crew_rig_turn(&rig);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    activity_set_skips(&(struct activity_skip){0}, 0);
    crew_timers_keep(rig.crew, false);
    crew_rig_deinit(&rig);
    return 0;
}

static bool is_ready(const char *name)
{
    struct doc node = crew_rig_get(&rig, "nodes", name);

    return strcmp(crew_rig_text(&rig, condition_find(&node, "Ready"), "status"), "True") == 0;
}

static void put_terminating_pod(void)
{
    crew_rig_put(&rig,
        "{apiVersion: v1, kind: Pod, metadata: {name: p, deletionGracePeriodSeconds: "
        "30, deletionTimestamp: '2020-01-01T00:00:00Z'}, spec: {nodeName: a, "
        "containers: [{name: c, image: i}]}}");
    crew_rig_turn(&rig);
}

TEST_WITH(a_new_leader_continues_with_the_heartbeats_that_it_received, setup, teardown)
{
    crew_rig_wait(&rig, 30000);
    crew_rig_hear(&rig, "leases", "kube-node-lease", "a");
    crew_mail_begin(&rig.mail);
    crew_rig_wait(&rig, 9000);
    assert_true(is_ready("b"));
    crew_rig_wait(&rig, 1000);
    assert_true(is_ready("a") && !is_ready("b"));
}

TEST_WITH(missed_changes_restart_the_timers, setup, teardown)
{
    crew_rig_wait(&rig, 30000);
    crew_miss(rig.crew);
    crew_mail_begin(&rig.mail);
    crew_rig_wait(&rig, 39000);
    assert_true(is_ready("b"));
    crew_rig_wait(&rig, 1000);
    assert_false(is_ready("b"));
}

TEST_WITH(a_new_leader_removes_the_terminating_pods_of_a_deleted_node, setup, teardown)
{
    put_terminating_pod();
    crew_rig_drop(&rig, "nodes", "a");
    crew_rig_wait(&rig, 30000);
    crew_mail_begin(&rig.mail);
    crew_rig_wait(&rig, 9000);
    assert_int_equal(crew_rig_count(&rig, "pods"), 1);
    crew_rig_wait(&rig, 1000);
    assert_int_equal(crew_rig_count(&rig, "pods"), 0);
}

TEST_WITH(timers_of_deleted_objects_are_freed, setup, teardown)
{
    crew_rig_drop(&rig, "nodes", "b");
    crew_rig_wait(&rig, 1200000);
    assert_int_equal(rig.crew->stations[0].timers.count, 1);
    assert_int_equal(rig.crew->stations[1].timers.count, 0);
}

TEST_WITH(a_skipped_heartbeat_counts_for_its_node_only, setup, teardown)
{
    activity_set_skips(&(struct activity_skip){.id = {ACTIVITY_CHANGE, "node-controller",
                                                   "coordination.k8s.io/leases/kube-node-lease/a"},
                           .until_ms = UINT64_MAX},
        1);
    crew_mail_begin(&rig.mail);
    crew_rig_wait(&rig, 30000);
    crew_rig_hear(&rig, "leases", "kube-node-lease", "a");
    crew_rig_wait(&rig, 30000);
    assert_true(is_ready("a") && !is_ready("b"));
}

TEST_WITH(another_skipped_input_restarts_the_timers_of_its_controller, setup, teardown)
{
    crew_mail_begin(&rig.mail);
    crew_rig_drop(&rig, "nodes", "a");
    crew_rig_wait(&rig, 30000);
    activity_set_skips(
        &(struct activity_skip){.id = {ACTIVITY_CHANGE, "pod-garbage-collector", "/pods/default/p"},
            .until_ms = UINT64_MAX},
        1);
    put_terminating_pod();
    crew_rig_wait(&rig, 39000);
    assert_int_equal(crew_rig_count(&rig, "pods"), 1);
    crew_rig_wait(&rig, 1000);
    assert_int_equal(crew_rig_count(&rig, "pods"), 0);
}

TEST_WITH(a_follower_that_lost_heartbeats_does_not_mark_the_node_as_leader, setup, teardown)
{
    crew_rig_wait(&rig, 60000);
    crew_mail_begin(&rig.mail);
    crew_rig_wait(&rig, 39000);
    assert_true(is_ready("b"));
    crew_rig_wait(&rig, 1000);
    assert_false(is_ready("b"));
}
