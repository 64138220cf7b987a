/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "schema/tree.h"
#include "support/crew_rig.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

static struct crew_rig rig;

static int setup(void **cmocka_state)
{
    static const struct reactor *const reactors[] = {&daemonset_reactor};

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

static void put_node(const char *name, const char *more)
{
    char yaml[512];

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: v1, kind: Node, metadata: {name: %s, labels: {a: b}}, spec: {%s}}", name,
        more);
    crew_rig_put(&rig, yaml);
    crew_rig_settle(&rig);
}

static void put_set(const char *more, const char *image)
{
    char yaml[1024];

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: ds, generation: 1}, spec: {%s "
        "selector: {matchLabels: {app: ds}}, template: {metadata: {labels: {app: ds}}, spec: "
        "{containers: [{name: c, image: %s}]}}}}",
        more, image);
    crew_rig_put(&rig, yaml);
    crew_rig_settle(&rig);
}

static const char *of_set(const char *path)
{
    struct doc set = crew_rig_get(&rig, "daemonsets", "ds");

    return crew_rig_text(&rig, &set, path);
}

/* Return the node that the pod targets. */
static const char *node_of(const struct doc *pod)
{
    return crew_rig_text(&rig, pod,
        "spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution."
        "nodeSelectorTerms.0.matchFields.0.values.0");
}

/* Return the node's non-terminating pod with this image. Fails if there is none. */
static struct doc find_pod(const char *node, const char *image)
{
    for (uint32_t i = 0; i < crew_rig_count(&rig, "pods"); i++) {
        struct doc pod = crew_rig_nth(&rig, "pods", i);

        if (strcmp(node_of(&pod), node) == 0 &&
            strcmp(crew_rig_text(&rig, &pod, "spec.containers.0.image"), image) == 0 &&
            tree_at(&pod, "metadata.deletionTimestamp") == NULL) {
            return pod;
        }
    }
    fail_msg("no pod of %s for %s", image, node);
    return doc_null();
}

static void set_status(struct doc pod, const char *json)
{
    struct tree tree;

    tree_init(&tree, &rig.arena);
    tree_set(&tree, tree_object_in(&tree, &pod, "spec"), "nodeName",
        tree_copy_text(&tree, bytes_of_string(node_of(&pod))));
    tree_set(&tree, &pod, "status", wire_vector_json(json, &rig.arena));
    crew_rig_put_doc(&rig, builtin_kind(KIND_POD), pod);
    crew_rig_settle(&rig);
}

static void run_pod(const char *node, const char *image)
{
    set_status(find_pod(node, image),
        "{\"phase\":\"Running\",\"conditions\":[{\"type\":\"Ready\",\"status\":\"True\","
        "\"lastTransitionTime\":\"2020-01-01T00:00:00Z\"}]}");
}

static uint32_t count_staying(void)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < crew_rig_count(&rig, "pods"); i++) {
        struct doc pod = crew_rig_nth(&rig, "pods", i);

        count += tree_at(&pod, "metadata.deletionTimestamp") == NULL;
    }
    return count;
}

/* Remove all terminating pods. */
static void end_pods(void)
{
    for (uint32_t i = crew_rig_count(&rig, "pods"); i > 0; i--) {
        struct doc pod = crew_rig_nth(&rig, "pods", i - 1);

        if (tree_at(&pod, "metadata.deletionTimestamp") != NULL) {
            crew_rig_drop(&rig, "pods", crew_rig_text(&rig, &pod, "metadata.name"));
        }
    }
    crew_rig_settle(&rig);
}

TEST_WITH(every_node_gets_one_pod_also_later_ones, setup, teardown)
{
    put_node("n1", "");
    put_set("", "one");
    assert_int_equal(crew_rig_count(&rig, "pods"), 1);
    put_node("n2", "");
    assert_int_equal(crew_rig_count(&rig, "pods"), 2);
    (void)find_pod("n2", "one");
    put_node("n2", "podCIDR: 10.0.0.0/24");
    assert_int_equal(crew_rig_count(&rig, "pods"), 2);
    assert_string_equal(of_set("status.desiredNumberScheduled"), "2");
    assert_string_equal(of_set("status.currentNumberScheduled"), "2");
    run_pod("n1", "one");
    assert_string_equal(of_set("status.numberReady"), "1");
    assert_string_equal(of_set("status.numberUnavailable"), "1");
}

TEST_WITH(untolerated_taints_block_and_evict_daemon_pods, setup, teardown)
{
    put_node("n1", "taints: [{key: mine, effect: NoSchedule}]");
    put_node("n2", "taints: [{key: node.kubernetes.io/unschedulable, effect: NoSchedule}]");
    put_set("", "one");
    assert_int_equal(crew_rig_count(&rig, "pods"), 1);
    run_pod("n2", "one");
    put_node("n2", "taints: [{key: mine, effect: NoSchedule}]");
    assert_int_equal(count_staying(), 1);
    assert_string_equal(of_set("status.numberMisscheduled"), "1");
    put_node("n2", "taints: [{key: mine, effect: NoExecute}]");
    assert_int_equal(count_staying(), 0);
}

TEST_WITH(an_update_respects_max_unavailable, setup, teardown)
{
    put_node("n1", "");
    put_node("n2", "");
    put_set("", "one");
    run_pod("n1", "one");
    run_pod("n2", "one");
    put_set("", "two");
    assert_int_equal(count_staying(), 1);
    end_pods();
    assert_int_equal(count_staying(), 2);
    run_pod("n1", "two");
    assert_int_equal(count_staying(), 1);
    end_pods();
    run_pod("n2", "two");
    assert_int_equal(count_staying(), 2);
    assert_string_equal(of_set("status.updatedNumberScheduled"), "2");
    assert_int_equal(crew_rig_count(&rig, "controllerrevisions"), 2);
}

TEST_WITH(with_surge_the_new_pod_is_there_before_the_old_one_goes, setup, teardown)
{
    static const char *const strategy =
        "updateStrategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}},";

    put_node("n1", "");
    put_node("n2", "");
    put_set(strategy, "one");
    run_pod("n1", "one");
    run_pod("n2", "one");
    put_set(strategy, "two");
    assert_int_equal(count_staying(), 3);
    run_pod("n1", "two");
    assert_int_equal(count_staying(), 3);
    end_pods();
    run_pod("n2", "two");
    end_pods();
    assert_int_equal(count_staying(), 2);
}

TEST_WITH(a_rollback_keeps_pods_that_already_match, setup, teardown)
{
    struct doc pod;
    char name[128];

    put_node("n1", "");
    put_set("updateStrategy: {type: OnDelete},", "one");
    run_pod("n1", "one");
    pod = find_pod("n1", "one");
    (void)snprintf(name, sizeof name, "%s", crew_rig_text(&rig, &pod, "metadata.name"));
    put_set("updateStrategy: {type: OnDelete},", "two");
    assert_int_equal(count_staying(), 1);
    put_set("", "one");
    pod = find_pod("n1", "one");
    assert_string_equal(crew_rig_text(&rig, &pod, "metadata.name"), name);
    assert_string_equal(of_set("status.updatedNumberScheduled"), "1");
    assert_int_equal(crew_rig_count(&rig, "controllerrevisions"), 2);
}

TEST_WITH(failed_pods_are_replaced_with_backoff, setup, teardown)
{
    static const char *const failed = "{\"phase\":\"Failed\"}";
    uint32_t replaced = 0;

    put_node("n1", "");
    put_set("", "one");
    for (int i = 0; i < 60; i++) {
        struct doc pod = find_pod("n1", "one");

        if (!text_is(tree_text(tree_at(&pod, "status"), "phase"), "Failed")) {
            replaced++;
            set_status(pod, failed);
        }
        crew_rig_wait(&rig, 1000);
    }
    assert_in_range(replaced, 4, 7);
}

TEST_WITH(a_pod_that_ended_is_deleted_once, setup, teardown)
{
    struct doc pod;
    struct tree tree;

    put_node("n1", "");
    put_set("", "one");
    run_pod("n1", "one");
    /* The pod is deleted while its node is unreachable, so it stays terminating. */
    pod = find_pod("n1", "one");
    tree_init(&tree, &rig.arena);
    tree_set(&tree, tree_object_in(&tree, &pod, "metadata"), "deletionTimestamp",
        doc_text("2020-01-01T00:00:30Z"));
    set_status(pod, "{\"phase\":\"Succeeded\"}");
    crew_rig_wait(&rig, 5000);
    assert_int_equal(count_staying(), 0);
    end_pods();
    assert_int_equal(count_staying(), 1);
}

TEST_WITH(a_finalizer_on_a_stopped_pod_does_not_delay_its_replacement, setup, teardown)
{
    struct tree tree = {.arena = &rig.arena};
    struct doc pod, *metadata;

    put_node("n1", "");
    put_set("", "one");
    run_pod("n1", "one");
    pod = find_pod("n1", "one");
    metadata = tree_object_in(&tree, &pod, "metadata");
    tree_set(&tree, metadata, "deletionTimestamp", doc_text("2020-01-01T00:00:30Z"));
    tree_set(&tree, metadata, "finalizers", tree_strings(&tree, (const char *[]){"a/b", NULL}));
    set_status(pod, "{\"phase\":\"Succeeded\"}");
    crew_rig_settle(&rig);
    assert_int_equal(count_staying(), 1);
}

TEST_WITH(a_failure_to_create_pods_is_reported_until_it_clears, setup, teardown)
{
    static const char why[] =
        "Error creating: pods \"ds-\" is forbidden: error looking up service account default/late: "
        "serviceaccount \"late\" not found";

    put_node("n1", "");
    put_node("n2", "");
    crew_rig_put(&rig,
        "{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: ds}, spec: {selector: "
        "{matchLabels: {app: ds}}, template: {metadata: {labels: {app: ds}}, spec: "
        "{serviceAccountName: late, containers: [{name: c, image: i}]}}}}");
    crew_rig_wait(&rig, 60000);
    crew_rig_assert_refused(&rig, why);
    assert_string_equal(of_set("status.desiredNumberScheduled"), "2");
    assert_string_equal(of_set("status.currentNumberScheduled"), "0");
    crew_rig_put(&rig, "{apiVersion: v1, kind: ServiceAccount, metadata: {name: late}}");
    crew_rig_wait(&rig, 30000);
    assert_int_equal(crew_rig_count(&rig, "pods"), 2);
}

TEST_WITH(unscheduled_pods_for_deleted_nodes_are_deleted, setup, teardown)
{
    put_node("n1", "");
    put_node("n2", "");
    put_node("n3", "");
    put_set("", "i");
    crew_rig_drop(&rig, "nodes", "n1");
    crew_rig_drop(&rig, "nodes", "n3");
    crew_rig_settle(&rig);
    assert_int_equal(count_staying(), 1);
    (void)find_pod("n2", "i");
}

TEST_WITH(the_default_tolerations_replace_those_with_a_time_limit, setup, teardown)
{
    struct doc pod;

    put_node("n1", "");
    crew_rig_put(&rig, "{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: ds}, spec: "
                       "{selector: {matchLabels: {app: ds}}, "
                       "template: {metadata: {labels: {app: ds}}, spec: {containers: [{name: c, "
                       "image: i}], tolerations: "
                       "[{key: node.kubernetes.io/unreachable, operator: Exists, effect: "
                       "NoExecute, tolerationSeconds: 5}]}}}}");
    crew_rig_settle(&rig);
    pod = find_pod("n1", "i");
    assert_int_equal(tree_count(tree_at(&pod, "spec.tolerations")), 6);
    assert_null(tree_at(&pod, "spec.tolerations.0.tolerationSeconds"));
}
