/* SPDX-License-Identifier: Apache-2.0 */
/* A short wait for a new node is no incident. */
#include "unit/history/incidents/workload_rig.h"

/* A pod has been unschedulable for `wait_ms` when the next write or query comes. */
static void wait_for_node(uint64_t wait_ms)
{
    start_web();
    (void)put("", "nodes", "n1", yaml_doc("{}"));
    (void)put("", "pods", "new",
        yaml_doc(POD "status: {conditions: [{type: PodScheduled, status: 'False', reason: "
                     "Unschedulable}]}",
            "v1", "v1", "v1", "''"));
    step_ms = 0;
    past.time_ms += wait_ms;
}

static uint32_t count_incidents(void)
{
    return tree_count(tree_at(ask(""), "items"));
}

static uint32_t count_after_binding(const char *node)
{
    (void)put("", "nodes", "n2", yaml_doc("{}"));
    (void)put("", "pods", "new", yaml_doc(POD, "v1", "v1", "v1", node));
    return count_incidents();
}

TEST_WITH(a_short_wait_for_a_new_node_is_not_listed, setup, teardown)
{
    wait_for_node(25000);
    assert_int_equal(count_after_binding("n2"), 0);
}

TEST_WITH(a_long_wait_for_a_new_node_is_listed, setup, teardown)
{
    wait_for_node(125000);
    assert_int_equal(count_after_binding("n2"), 1);
}

TEST_WITH(a_wait_for_an_old_node_is_listed, setup, teardown)
{
    wait_for_node(25000);
    assert_int_equal(count_after_binding("n1"), 1);
}

TEST_WITH(an_autoscaler_gets_two_minutes, setup, teardown)
{
    wait_for_node(0);
    (void)put("", "events", "new.1", yaml_doc("reason: NotTriggerScaleUp"));
    (void)put("", "events", "newer.1", yaml_doc("reason: TriggeredScaleUp"));
    assert_int_equal(count_incidents(), 1);
    (void)put("", "events", "new.1", yaml_doc("reason: TriggeredScaleUp"));
    assert_int_equal(count_incidents(), 0);
    (void)put("", "events", "new.1", yaml_doc("reason: Nominated"));
    assert_int_equal(count_incidents(), 0);
    past.time_ms += MINUTE_MS;
    assert_int_equal(count_incidents(), 1);
}
