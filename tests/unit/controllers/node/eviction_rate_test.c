/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/node/eviction_rate.h"

#include "base/text.h"
#include "controllers/roster.h"
#include "schema/field/field.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

#define ZONE(name) "topology.kubernetes.io/zone: " name

enum { GRACE_S = 40, NODES_MAX = 64 };

static struct crew_rig rig;
static bool is_alive[NODES_MAX];
static int nodes_count;

static int setup(void **cmocka_state)
{
    static const struct reactor *const reactors[] = {&node_health_reactor, &node_eviction_reactor};

    (void)cmocka_state;
    nodes_count = 0;
    crew_rig_lead(&rig, reactors, 2);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
    return 0;
}

#define TEXT(format, ...) ((const char *)text_format(&rig.arena, format "%c", __VA_ARGS__, 0).base)

/* Add ready nodes with one pod each. The first `lost` of them send no heartbeats. */
static void add_nodes(int count, int lost, const char *labels)
{
    for (int i = 0; i < count; i++, nodes_count++) {
        is_alive[nodes_count] = i >= lost;
        crew_rig_put(&rig, TEXT("{apiVersion: v1, kind: Node, metadata: {name: n%d, labels: {%s}}, "
                                "status: {conditions: [{type: Ready, status: 'True'}]}}",
                               nodes_count, labels));
        crew_rig_put(&rig, TEXT("{apiVersion: v1, kind: Pod, metadata: {name: n%d}, spec: "
                                "{nodeName: n%d, containers: "
                                "[{name: c, image: i}], tolerations: [{operator: Exists, effect: "
                                "NoExecute, tolerationSeconds: 300}]}}",
                               nodes_count, nodes_count));
    }
    crew_rig_settle(&rig);
}

static void wait_s(int seconds)
{
    for (; seconds > 0; seconds -= 5) {
        for (int i = 0; i < nodes_count; i++) {
            if (is_alive[i]) {
                crew_rig_hear(&rig, "nodes", "", TEXT("n%d", i));
            }
        }
        crew_rig_wait(&rig, 5000);
    }
}

static void expect(int tainted, int evicted)
{
    for (int i = 0; i < nodes_count; i++) {
        struct doc node = crew_rig_get(&rig, "nodes", TEXT("n%d", i));
        struct doc pod = crew_rig_get(&rig, "pods", TEXT("n%d", i));

        tainted -= eviction_rate_find_taint(&node) != NULL;
        evicted -= pod.type == DOC_NULL || HAS(&pod, Pod.metadata.deletionTimestamp);
    }
    assert_int_equal(tainted, 0);
    assert_int_equal(evicted, 0);
}

TEST_WITH(one_node_of_a_zone_is_tainted_every_ten_seconds, setup, teardown)
{
    add_nodes(3, 2, ZONE("a"));
    add_nodes(6, 3, ZONE("b"));
    wait_s(GRACE_S + 5);
    expect(2, 0);
    crew_mail_end(&rig.mail); /* A new leader keeps the pace. */
    crew_mail_begin(&rig.mail);
    crew_rig_settle(&rig);
    expect(2, 0);
    wait_s(5);
    expect(4, 0);
    wait_s(310);
    expect(5, 5);
    assert_int_equal(crew_rig_count_events(&rig, "EvictionPaused"), 0);
}

TEST_WITH(no_pod_is_evicted_while_no_node_is_ready, setup, teardown)
{
    uint32_t entries;

    add_nodes(2, 1, "");
    add_nodes(1, 0, "node.kubernetes.io/exclude-disruption: ''");
    wait_s(GRACE_S);
    expect(1, 0);
    is_alive[1] = false;
    wait_s(100);
    entries = rig.entries;
    wait_s(1000);
    expect(0, 0);
    assert_int_equal(rig.entries, entries);
    assert_int_equal(crew_rig_count_events(&rig, "EvictionPaused"), 1);

    add_nodes(1, 0, "");
    wait_s(295);
    expect(2, 0);
    wait_s(20);
    expect(2, 2);
}

TEST_WITH(evictions_pause_in_a_small_zone_that_has_lost_most_nodes, setup, teardown)
{
    add_nodes(5, 3, "");
    wait_s(1000);
    expect(0, 0);
    assert_int_equal(crew_rig_count_events(&rig, "EvictionPaused"), 3);
    add_nodes(1, 0, "");
    wait_s(30);
    expect(3, 0);
}

TEST_WITH(evictions_slow_down_in_a_large_zone_that_has_lost_most_nodes, setup, teardown)
{
    add_nodes(51, 40, "");
    wait_s(GRACE_S + 195);
    expect(2, 0);
}

TEST_WITH(a_failed_zone_is_evicted_to_the_others, setup, teardown)
{
    add_nodes(4, 4, ZONE("a"));
    add_nodes(1, 0, ZONE("b"));
    wait_s(GRACE_S + 330);
    expect(4, 4);
}

TEST_WITH(a_tainted_node_changes_its_taint_without_waiting, setup, teardown)
{
    struct doc node;

    add_nodes(5, 3, "");
    wait_s(GRACE_S);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: n0}, spec: {taints: "
                       "[{effect: NoExecute, key: " TAINT_UNREACHABLE "}]}, "
                       "status: {conditions: [{type: Ready, status: 'False'}]}}");
    wait_s(5);
    node = crew_rig_get(&rig, "nodes", "n0");
    assert_true(TEXT_IS(eviction_rate_find_taint(&node), Taint.key, TAINT_NOT_READY));
}

TEST_WITH(a_node_whose_taint_is_denied_does_not_hold_up_the_others, setup, teardown)
{
    crew_rig_put(&rig, "{apiVersion: admissionregistration.k8s.io/v1, kind: "
                       "ValidatingAdmissionPolicy, metadata: {name: p}, "
                       "spec: {matchConstraints: {resourceRules: [{apiGroups: [''], apiVersions: "
                       "[v1], operations: [UPDATE], resources: [nodes], resourceNames: [n0]}]}, "
                       "validations: [{expression: 'size(object.spec.taints) < 2'}]}}");
    crew_rig_put(&rig, "{apiVersion: admissionregistration.k8s.io/v1, kind: "
                       "ValidatingAdmissionPolicyBinding, metadata: {name: p}, "
                       "spec: {policyName: p, validationActions: [Deny]}}");
    add_nodes(8, 4, "");
    wait_s(200);
    expect(3, 0);
    assert_true(rig.failures > 0);
    rig.failures = 0;
}
