/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/text.h"
#include "controllers/roster.h"
#include "support/crew_rig.h"

static struct crew_rig rig;

static int setup(void **cmocka_state)
{
    static const struct reactor *const reactors[] = {&node_eviction_reactor};

    (void)cmocka_state;
    crew_rig_init(&rig, reactors, 1);
    rig.now_ms = 1767225600000; /* 2026-01-01T00:00:00Z */
    crew_mail_begin(&rig.mail);
    crew_rig_settle(&rig);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_deinit(&rig);
    return 0;
}

static void put_pod(const char *name, const char *tolerations)
{
    struct bytes yaml = text_format(&rig.arena,
        "{apiVersion: v1, kind: Pod, metadata: {name: %s}, spec: {nodeName: node1, tolerations: "
        "[%s], containers: [{name: c, image: i}]}}%c",
        name, tolerations, '\0');

    crew_rig_put(&rig, (const char *)yaml.base);
}

static void put_node(const char *taints)
{
    struct bytes yaml = text_format(&rig.arena,
        "{apiVersion: v1, kind: Node, metadata: {name: node1}, spec: {taints: [%s]}}%c", taints,
        '\0');

    crew_rig_put(&rig, (const char *)yaml.base);
}

static bool is_going(const char *name)
{
    struct doc pod = crew_rig_get(&rig, "pods", name);

    return pod.type == DOC_NULL || *crew_rig_text(&rig, &pod, "metadata.deletionTimestamp") != '\0';
}

static void pods_go_when_they_tolerate_it_no_longer(void **cmocka_state)
{
    (void)cmocka_state;
    put_pod("never", "");
    put_pod("other", "{key: b, operator: Exists}");
    put_pod("always", "{key: a, operator: Exists, effect: NoExecute}, {operator: Exists, effect: "
                      "NoExecute, tolerationSeconds: 1}");
    put_pod("short", "{operator: Exists, tolerationSeconds: 30, effect: NoExecute}, {key: a, "
                     "operator: Exists, tolerationSeconds: 10, effect: NoExecute}");
    put_pod("long", "{key: a, operator: Exists, tolerationSeconds: 300, effect: NoExecute}");
    put_node("{key: a, effect: NoSchedule}, {key: c, effect: PreferNoSchedule}");
    crew_rig_settle(&rig);
    assert_false(is_going("never"));
    put_node("{key: a, effect: NoExecute, timeAdded: '2026-01-01T00:00:00Z'}");
    crew_rig_settle(&rig);
    assert_true(is_going("never"));
    assert_true(is_going("other"));
    assert_false(is_going("short"));
    crew_rig_wait(&rig, 29000);
    assert_false(is_going("short"));
    crew_rig_wait(&rig, 1000);
    assert_true(is_going("short"));
    assert_false(is_going("long"));
    crew_rig_wait(&rig, 270000);
    assert_true(is_going("long"));
    crew_rig_wait(&rig, 1000000);
    assert_false(is_going("always"));
    assert_int_equal(crew_rig_count(&rig, "events"), 4);
}

static void a_taint_that_goes_in_time_spares_the_pods(void **cmocka_state)
{
    (void)cmocka_state;
    put_pod("long", "{key: a, operator: Exists, tolerationSeconds: 300, effect: NoExecute}");
    put_node("{key: a, effect: NoExecute, timeAdded: '2026-01-01T00:00:00Z'}");
    crew_rig_wait(&rig, 200000);
    put_node("");
    crew_rig_wait(&rig, 1000000);
    assert_false(is_going("long"));
}

static void a_pod_that_comes_to_a_tainted_node_is_judged_as_well(void **cmocka_state)
{
    (void)cmocka_state;
    put_node("{key: a, effect: NoExecute, timeAdded: '2026-01-01T00:00:00Z'}");
    crew_rig_settle(&rig);
    put_pod("late", "");
    crew_rig_settle(&rig);
    assert_true(is_going("late"));
}

static void a_toleration_runs_from_the_arrival_of_the_pod(void **cmocka_state)
{
#define POD(name, created, conditions)                                                             \
    "{apiVersion: v1, kind: Pod, metadata: {name: " name ", creationTimestamp: '" created "'}, "   \
    "spec: {nodeName: node1, containers: [{name: c, image: i}], tolerations: [{operator: Exists, " \
    "effect: NoExecute, tolerationSeconds: 60}]}, status: {conditions: [" conditions "]}}"
    (void)cmocka_state;
    put_node("{key: a, effect: NoExecute, timeAdded: '2025-01-01T00:00:00Z'}");
    crew_rig_put(&rig, POD("created", "2026-01-01T00:00:00Z", ""));
    crew_rig_put(&rig,
        POD("bound", "2025-01-01T00:00:00Z",
            "{type: PodScheduled, status: 'True', lastTransitionTime: '2026-01-01T00:00:00Z'}"));
    crew_rig_wait(&rig, 59000);
    assert_false(is_going("created") || is_going("bound"));
    crew_rig_wait(&rig, 1000);
    assert_true(is_going("created") && is_going("bound"));
}

static void a_new_leader_starts_a_toleration_again(void **cmocka_state)
{
    (void)cmocka_state;
    put_pod("long", "{key: a, operator: Exists, tolerationSeconds: 300, effect: NoExecute}");
    put_node("{key: a, effect: NoExecute, timeAdded: '2026-01-01T00:00:00Z'}");
    crew_rig_settle(&rig);
    crew_mail_end(&rig.mail);
    crew_rig_settle(&rig);
    rig.now_ms += 3600000;
    crew_mail_begin(&rig.mail);
    crew_rig_settle(&rig);
    crew_rig_wait(&rig, 299000);
    assert_false(is_going("long"));
    put_node("{key: a, effect: NoExecute, timeAdded: '2026-01-01T00:00:00Z'}, "
             "{key: b, effect: NoSchedule}");
    crew_rig_wait(&rig, 1000);
    assert_true(is_going("long"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(pods_go_when_they_tolerate_it_no_longer),
        TEST(a_taint_that_goes_in_time_spares_the_pods),
        TEST(a_pod_that_comes_to_a_tainted_node_is_judged_as_well),
        TEST(a_new_leader_starts_a_toleration_again),
        TEST(a_toleration_runs_from_the_arrival_of_the_pod),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
