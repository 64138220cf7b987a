/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "controllers/roster.h"
#include "support/crew_rig.h"

enum { HOUR_MS = 3600000 };

static struct crew_rig rig;

static int setup(void **cmocka_state)
{
    static const struct reactor *const reactors[] = {&node_network_reactor};

    (void)cmocka_state;
    crew_rig_lead(&rig, reactors, 1);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_deinit(&rig);
    return 0;
}

static void put_node(const char *name)
{
    char yaml[128];

    (void)snprintf(yaml, sizeof yaml, "{apiVersion: v1, kind: Node, metadata: {name: %s}}", name);
    crew_rig_put(&rig, yaml);
}

static const char *network(const char *name)
{
    struct doc node = crew_rig_get(&rig, "nodes", name);

    assert_string_equal(
        crew_rig_text(&rig, &node, "spec.podCIDR"), crew_rig_text(&rig, &node, "spec.podCIDRs.0"));
    return crew_rig_text(&rig, &node, "spec.podCIDR");
}

static void nodes_get_networks_in_the_order_of_their_coming(void **cmocka_state)
{
    (void)cmocka_state;
    put_node("zeta");
    put_node("alpha");
    crew_rig_settle(&rig);
    assert_int_equal(rig.entries, 1);
    assert_string_equal(network("zeta"), "10.244.0.0/24");
    assert_string_equal(network("alpha"), "10.244.1.0/24");
    crew_rig_drop(&rig, "nodes", "zeta");
    put_node("beta");
    crew_rig_settle(&rig);
    assert_string_equal(network("beta"), "10.244.2.0/24");
    assert_string_equal(network("alpha"), "10.244.1.0/24");
}

static void nodes_get_ipv6_where_services_have_it(void **cmocka_state)
{
    struct doc node;

    (void)cmocka_state;
    crew_rig_put(&rig, "{apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, metadata: {name: "
                       "kubernetes}, spec: {cidrs: [10.96.0.0/12, 'fd00:10:96::/112']}}");
    put_node("first");
    put_node("second");
    crew_rig_settle(&rig);
    assert_string_equal(network("second"), "10.244.1.0/24");
    node = crew_rig_get(&rig, "nodes", "second");
    assert_string_equal(crew_rig_text(&rig, &node, "spec.podCIDRs.1"), "fd00:10:244:1::/64");
}

static void nodes_get_parts_of_the_configured_ranges(void **cmocka_state)
{
    struct doc node;

    (void)cmocka_state;
    crew_rig_put(&rig, "{apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, metadata: {name: "
                       "kubernetes}, spec: {cidrs: [10.96.0.0/12, 'fd00:10:96::/112']}}");
    crew_rig_put(&rig,
        "{apiVersion: reckon.dev/v1, kind: ClusterConfig, metadata: {name: cluster}, "
        "spec: {clusterCIDR: '10.8.0.0/14,fd01::/100', nodeCIDRMaskSizeIPv4: 26, "
        "nodeCIDRMaskSizeIPv6: 116}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: own}, spec: {podCIDR: "
                       "10.8.0.0/16}}");
    put_node("next");
    crew_rig_settle(&rig);
    assert_string_equal(network("next"), "10.9.0.0/26");
    node = crew_rig_get(&rig, "nodes", "next");
    assert_string_equal(crew_rig_text(&rig, &node, "spec.podCIDRs.1"), "fd01::40:0/116");
}

static void networks_given_by_others_are_kept(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: own}, spec: {podCIDR: "
                       "10.244.0.0/24}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: far}, spec: {podCIDR: "
                       "192.0.2.0/24}}");
    put_node("late");
    crew_rig_settle(&rig);
    assert_string_equal(network("own"), "10.244.0.0/24");
    assert_string_equal(network("far"), "192.0.2.0/24");
    assert_string_equal(network("late"), "10.244.1.0/24");
}

static void nodes_get_no_range_if_that_is_disabled(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_put(&rig, "{apiVersion: reckon.dev/v1, kind: ClusterConfig, metadata: {name: "
                       "cluster}, spec: {disable: node-ipam}}");
    put_node("first");
    crew_rig_settle(&rig);
    assert_string_equal(network("first"), "");
}

static void two_leaders_never_give_one_network_twice(void **cmocka_state)
{
    (void)cmocka_state;
    put_node("first");
    crew_rig_settle(&rig);
    put_node("second");
    crew_rig_turn(&rig);
    assert_int_equal(rig.pending_count, 1);
    crew_rig_drop(&rig, "nodes", "first");
    put_node("third");
    crew_mail_begin(&rig.mail);
    crew_rig_turn(&rig);
    assert_int_equal(rig.pending_count, 2);
    assert_int_equal(crew_rig_commit(&rig), ERR_OK);
    assert_int_equal(crew_rig_commit(&rig), ERR_CONFLICT);
    crew_rig_settle(&rig);
    assert_string_equal(network("second"), "10.244.1.0/24");
    assert_string_equal(network("third"), "10.244.2.0/24");
}

static void when_all_are_given_the_node_says_so(void **cmocka_state)
{
    struct doc event;

    (void)cmocka_state;
    for (unsigned i = 0; i < 257; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "n%u", i);
        put_node(name);
    }
    crew_rig_settle(&rig);
    assert_string_equal(network("n255"), "10.244.255.0/24");
    assert_string_equal(network("n256"), "");
    assert_int_equal(crew_rig_count(&rig, "events"), 1);
    /* What else changes of it is no reason to look at all nodes, and to say it, again. */
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: n256, labels: {a: b}}}");
    crew_rig_wait(&rig, HOUR_MS);
    event = crew_rig_nth(&rig, "events", 0);
    assert_string_equal(crew_rig_text(&rig, &event, "count"), "1");
    crew_rig_drop(&rig, "nodes", "n7");
    crew_rig_settle(&rig);
    assert_string_equal(network("n256"), "10.244.7.0/24");
}

static void put_pod(const char *node, const char *address, const char *phase)
{
    char yaml[256];

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: v1, kind: Pod, metadata: {name: on-%s}, spec: {nodeName: %s, containers: "
        "[{name: c, image: i}]}, status: {phase: %s, podIP: %s}}",
        node, node, phase, address);
    crew_rig_put(&rig, yaml);
}

static const char *join(const char *name)
{
    put_node(name);
    crew_rig_settle(&rig);
    return network(name);
}

/* The node "spot" had the second of two ranges. It is gone, and its pod is still there. */
static void lose_node(void)
{
    crew_rig_put(&rig, "{apiVersion: reckon.dev/v1, kind: ClusterConfig, metadata: {name: "
                       "cluster}, spec: {clusterCIDR: 10.244.0.0/23}}");
    join("base");
    assert_string_equal(join("spot"), "10.244.1.0/24");
    put_pod("spot", "10.244.1.2", "Running");
    crew_rig_settle(&rig);
    crew_rig_drop(&rig, "nodes", "spot");
}

static void the_rotation_passes_the_range_of_the_newest_deleted_node(void **cmocka_state)
{
    (void)cmocka_state;
    join("base");
    assert_string_equal(join("first"), "10.244.1.0/24");
    crew_rig_drop(&rig, "nodes", "first");
    assert_string_equal(join("second"), "10.244.2.0/24");
    crew_mail_begin(&rig.mail);
    assert_string_equal(join("third"), "10.244.3.0/24");
}

static void a_node_waits_until_the_pods_of_a_deleted_node_are_gone(void **cmocka_state)
{
    struct doc event;

    (void)cmocka_state;
    lose_node();
    assert_string_equal(join("next"), "");
    event = crew_rig_nth(&rig, "events", 0);
    assert_string_equal(crew_rig_text(&rig, &event, "message"),
        "Node next status is now: CIDRNotAvailable: waiting for 10.244.1.0/24, in which pods of "
        "node spot still have addresses");
    crew_mail_begin(&rig.mail);
    crew_rig_settle(&rig);
    assert_string_equal(network("next"), "");
    crew_rig_drop(&rig, "pods", "on-spot");
    crew_rig_settle(&rig);
    assert_string_equal(network("next"), "10.244.1.0/24");
}

static void only_a_pod_that_is_older_than_its_node_holds_another_range(void **cmocka_state)
{
    (void)cmocka_state;
    lose_node();
    put_pod("base", "10.244.1.3", "Running");
    assert_string_equal(join("next"), "");
    crew_rig_drop(&rig, "pods", "on-spot");
    crew_rig_settle(&rig);
    assert_string_equal(network("next"), "10.244.1.0/24");
}

static void a_finished_pod_holds_no_range(void **cmocka_state)
{
    (void)cmocka_state;
    lose_node();
    assert_string_equal(join("next"), "");
    put_pod("spot", "10.244.1.2", "Failed");
    crew_rig_settle(&rig);
    assert_string_equal(network("next"), "10.244.1.0/24");
}

static void a_node_that_registers_again_gets_the_range_of_its_pods(void **cmocka_state)
{
    (void)cmocka_state;
    lose_node();
    put_node("next");
    assert_string_equal(join("spot"), "10.244.1.0/24");
    assert_string_equal(network("next"), "");
}

static void a_node_gets_no_range_back_that_others_use(void **cmocka_state)
{
    (void)cmocka_state;
    lose_node();
    put_pod("moved", "10.244.1.3", "Running");
    crew_rig_put(&rig,
        "{apiVersion: v1, kind: Node, metadata: {name: moved}, spec: {podCIDR: 10.9.0.0/24}}");
    assert_string_equal(join("spot"), "");
    put_pod("moved", "10.9.0.3", "Running");
    crew_rig_settle(&rig);
    assert_string_equal(network("spot"), "10.244.1.0/24");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(nodes_get_ipv6_where_services_have_it, setup, teardown),
        TEST(nodes_get_networks_in_the_order_of_their_coming),
        TEST(nodes_get_parts_of_the_configured_ranges),
        TEST(networks_given_by_others_are_kept),
        TEST(nodes_get_no_range_if_that_is_disabled),
        TEST(two_leaders_never_give_one_network_twice),
        TEST(when_all_are_given_the_node_says_so),
        TEST(the_rotation_passes_the_range_of_the_newest_deleted_node),
        TEST(a_node_waits_until_the_pods_of_a_deleted_node_are_gone),
        TEST(only_a_pod_that_is_older_than_its_node_holds_another_range),
        TEST(a_finished_pod_holds_no_range),
        TEST(a_node_that_registers_again_gets_the_range_of_its_pods),
        TEST(a_node_gets_no_range_back_that_others_use),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
