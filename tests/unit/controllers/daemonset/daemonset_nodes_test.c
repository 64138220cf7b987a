/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/daemonset/daemonset_nodes.h"

#include "base/text.h"
#include "controllers/lookup.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "support/fresh_reconcile.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

#define FORMAT(...) ((const char *)text_format(&rig.arena, __VA_ARGS__).base)
#define ONE_OF(...)                                                                                \
    ((const char *[]){                                                                             \
        __VA_ARGS__})[dice_below(&dice, sizeof(const char *[]){__VA_ARGS__} / sizeof(char *))]
#define UID "11111111-1111-4111-8111-111111111111"

enum { NODES = 8, STEPS = 600 };

static struct crew_rig rig;
static struct dice dice;

static const char *some_node(void)
{
    return FORMAT("n%u", (unsigned)dice_below(&dice, NODES));
}

static void change_node(void)
{
    const char *name = some_node();
    const char *pool = ONE_OF("a", "a", "a", "b");
    const char *effect = ONE_OF("PreferNoSchedule", "PreferNoSchedule", "NoSchedule", "NoExecute");

    if (dice_below(&dice, 8) == 0 && crew_rig_get(&rig, "nodes", name).type != DOC_NULL) {
        crew_rig_drop(&rig, "nodes", name);
        return;
    }
    crew_rig_put(&rig, FORMAT("{apiVersion: v1, kind: Node, metadata: {name: %s, labels: {pool: "
                              "%s}}, spec: {taints: [{key: k, effect: %s}]}}",
                           name, pool, effect));
}

static void change_set(void)
{
    const char *strategy = ONE_OF("type: OnDelete", "rollingUpdate: {maxUnavailable: 1}",
        "rollingUpdate: {maxUnavailable: 60%}", "rollingUpdate: {maxSurge: 2, maxUnavailable: 0}");
    const char *seconds = ONE_OF("0", "0", "5");

    crew_rig_put(&rig,
        FORMAT("{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: ds, uid: " UID "}, spec: "
               "{updateStrategy: {%s}, minReadySeconds: %s, revisionHistoryLimit: 0, selector: "
               "{matchLabels: {app: ds}}, template: {metadata: {labels: {app: ds}}, spec: "
               "{nodeSelector: {pool: a}, containers: [{name: c, image: %s}]}}}}",
            strategy, seconds, ONE_OF("one", "two", "three")));
}

/* An orphan, or a pod that claims to belong to the DaemonSet. */
static void add_pod(unsigned number)
{
    const char *app = ONE_OF("ds", "ds", "other");
    const char *owner = ONE_OF("",
        "{apiVersion: apps/v1, kind: DaemonSet, name: ds, controller: "
        "true, uid: " UID "}",
        "{apiVersion: v1, kind: Wrong, name: wrong, controller: true, uid: " UID "}");

    crew_rig_put(&rig, FORMAT("{apiVersion: v1, kind: Pod, metadata: {name: p%u, labels: {app: "
                              "%s}, ownerReferences: [%s]}, spec: {nodeName: %s, containers: "
                              "[{name: c, image: i}]}}",
                           number, app, owner, some_node()));
}

static void change_pod(void)
{
    struct tree tree = {.arena = &rig.arena};
    uint32_t count = crew_rig_count(&rig, "pods");
    struct doc pod, now = lookup_now(&(struct reactor_input){.now_ms = rig.now_ms}, &tree);
    const char *node, *phase;

    if (count == 0) {
        return;
    }
    pod = crew_rig_nth(&rig, "pods", (uint32_t)dice_below(&dice, count));
    if (tree_at(&pod, "metadata.deletionTimestamp") != NULL ||
        tree_count(tree_at(&pod, "metadata.ownerReferences")) == 0 || dice_below(&dice, 16) == 0) {
        crew_rig_drop(&rig, "pods", crew_rig_text(&rig, &pod, "metadata.name"));
        return;
    }
    node = crew_rig_text(&rig, &pod,
        "spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution."
        "nodeSelectorTerms.0.matchFields.0.values.0");
    if (node[0] != '\0') {
        tree_set(&tree, tree_object_in(&tree, &pod, "spec"), "nodeName", doc_text(node));
    }
    if (dice_below(&dice, 16) == 0) {
        tree_set(&tree, tree_object_in(&tree, &pod, "metadata"), "labels", doc_object());
    }
    phase = dice_below(&dice, 10) == 0 ? "Failed" : "Running";
    tree_set(&tree, &pod, "status",
        wire_vector_json(
            FORMAT("{\"phase\":\"%s\",\"conditions\":[{\"type\":\"Ready\",\"status\":"
                   "\"%s\",\"lastTransitionTime\":\"%.*s\"}]}",
                phase, ONE_OF("True", "True", "True", "False"), TEXT_OF(doc_bytes(&now))),
            &rig.arena));
    crew_rig_put_doc(&rig, builtin_kind(KIND_POD), pod);
}

TEST(the_cache_gives_the_decisions_of_a_full_reconcile_after_random_changes)
{
    static const struct reactor *const reactors[] = {&daemonset_reactor};
    const struct object_key key = object_key_of("apps", "daemonsets", "default", "ds");
    struct object_key_bytes encoded;

    assert_int_equal(object_key_encode(&key, &encoded), ERR_OK);
    dice = dice_start("daemonset_nodes", 1);
    crew_rig_lead(&rig, reactors, 1);
    change_set();
    for (unsigned step = 0; step < STEPS; step++) {
        uint64_t choice = dice_below(&dice, 100);

        if (choice < 3) {
            change_set();
        } else if (choice < 6) {
            add_pod(step);
        } else if (choice < 20) {
            change_node();
        } else if (choice < 30) {
            rig.now_ms += 3000;
        } else {
            change_pod();
        }
        if (dice_below(&dice, 3) > 0) {
            fresh_reconcile_check(&rig, &daemonset_reactor, object_key_bytes_of(&encoded));
        }
    }
    assert_in_range(rig.entries, STEPS / 6, UINT32_MAX);
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
}

static unsigned reconciles;

static enum err count_reconcile(const struct reactor_input *input, struct reaction *out_reaction)
{
    reconciles++;
    return daemonset_reactor.react(input, out_reaction);
}

TEST(a_node_of_another_pool_causes_no_reconcile)
{
    struct reactor counted = daemonset_reactor;

    counted.react = count_reconcile;
    dice = dice_start("daemonset_nodes", 1);
    crew_rig_lead(&rig, (const struct reactor *const[]){&counted}, 1);
    change_set();
    crew_rig_settle(&rig);
    reconciles = 0;
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: n0, labels: {pool: b}}}");
    crew_rig_settle(&rig);
    assert_int_equal(reconciles, 0);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: n0, labels: {pool: a}}}");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 1);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: n0, labels: {pool: b}}}");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 0);
    crew_rig_deinit(&rig);
}
