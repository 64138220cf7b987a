/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/scheduler/pod_queue.h"

#include "support/device_rig.h"
#include "support/replayed_scheduler.h"

#define CPU(amount) "resources: {requests: {cpu: " amount "}}"
#define TERM(label, key) "{labelSelector: {matchLabels: {" label "}}, topologyKey: " key "}"
#define REQUIRED(kind, term)                                                                       \
    "affinity: {" kind ": {requiredDuringSchedulingIgnoredDuringExecution: [" term "]}}"
#define HOST "kubernetes.io/hostname"

enum { NODES = 4, NAMES = 24, STEPS = 250 };

/* With these the queue is not short, so only a recorded reason leads to a retry. */
static void add_backlog(struct scheduler_rig *rig)
{
    for (unsigned i = 0; i <= POD_QUEUE_SHORT_MAX; i++) {
        replayed_scheduler_put_pod(rig, PRINTED("huge-%u", i), "", CPU("99"), "");
    }
}

static unsigned roll(struct dice *dice, size_t count)
{
    return (unsigned)dice_below(dice, count);
}

static void toggle_pod(struct scheduler_rig *rig, struct dice *dice)
{
    static const char *const labels[] = {"", "app: a", "app: b", "app: a, tier: web"};
    static const char *const containers[] = {
        "", "", CPU("300m"), CPU("600m"), "ports: [{containerPort: 80, hostPort: 80}]"};
    static const char *const specs[] = {"", "priority: 10", "priority: 10, preemptionPolicy: Never",
        "nodeSelector: {zone: z0}", "tolerations: [{operator: Exists}]", "nodeName: n0",
        REQUIRED("podAntiAffinity", TERM("app: a", "zone")),
        REQUIRED("podAntiAffinity", TERM("app: b", HOST)),
        "priority: 5, " REQUIRED("podAntiAffinity", TERM("app: a", HOST)),
        REQUIRED("podAffinity", TERM("tier: web", HOST)),
        REQUIRED("podAffinity", "{labelSelector: {}, namespaceSelector: {matchLabels: {open: x}}, "
                                "topologyKey: zone}"),
        "topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: "
        "DoNotSchedule, labelSelector: {matchLabels: {app: a}}}]",
        "volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]",
        "volumes: [{name: v, csi: {driver: d.io}}]",
        "resourceClaims: [{name: e, resourceClaimName: device}]"};
    const char *name = PRINTED("p%u", roll(dice, NAMES));
    const char *label = labels[roll(dice, sizeof labels / sizeof labels[0])];
    const char *container = containers[roll(dice, sizeof containers / sizeof containers[0])];
    const char *spec = specs[roll(dice, sizeof specs / sizeof specs[0])];
    struct doc pod;

    if (!paper_cluster_get(&rig->cluster, "", "pods", name, &rig->arena, &pod)) {
        replayed_scheduler_put_pod(rig, name, label, container, spec);
    } else if (roll(dice, 4) == 0) {
        tree_set(yaml_doc_tree(), tree_object_in(yaml_doc_tree(), &pod, "metadata"), "labels",
            *yaml_doc("{%s}", label));
        assert_int_equal(paper_cluster_update(&rig->cluster, &pod), ERR_OK);
    } else {
        assert_int_equal(paper_cluster_delete(&rig->cluster, &pod), ERR_OK);
    }
}

static void add_node(struct scheduler_rig *rig, const char *name, unsigned zone)
{
    scheduler_rig_add_node(rig, name, 1000, 1000, PRINTED("\"zone\":\"z%u\",", zone), "");
}

static void change_node(struct scheduler_rig *rig, struct dice *dice)
{
    const char *name = PRINTED("n%u", roll(dice, NODES));
    const unsigned zone = roll(dice, 3), action = roll(dice, 5);
    struct tree *tree = yaml_doc_tree();
    struct doc node;

    if (!paper_cluster_get(&rig->cluster, "", "nodes", name, &rig->arena, &node)) {
        add_node(rig, name, zone);
        return;
    }
    if (action == 0) {
        assert_int_equal(paper_cluster_delete(&rig->cluster, &node), ERR_OK);
        return;
    }
    if (action == 1) {
        tree_set(tree, tree_object_in(tree, tree_object_in(tree, &node, "metadata"), "labels"),
            "zone", doc_text(PRINTED("z%u", zone)));
    } else {
        tree_set(tree, tree_object_in(tree, &node, "spec"), "taints",
            *yaml_doc("[%s]", action == 2 ? "{key: t, effect: NoSchedule}" : ""));
    }
    assert_int_equal(paper_cluster_update(&rig->cluster, &node), ERR_OK);
}

static void toggle_other(struct scheduler_rig *rig, struct dice *dice)
{
    static const struct {
        const char *group, *resource, *name, *yaml;
    } objects[] = {
        {"", "persistentvolumeclaims", "data",
            "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: "
            "default, annotations: {pv.kubernetes.io/bind-completed: 'yes'}}, spec: {volumeName: "
            "disk, accessModes: [ReadWriteOncePod], resources: {requests: {storage: 1Gi}}}, "
            "status: {phase: Bound}}"},
        {"", "persistentvolumes", "disk",
            "{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk}, spec: {accessModes: "
            "[ReadWriteOncePod], capacity: {storage: 1Gi}, csi: {driver: d.io, volumeHandle: h}}}"},
        {"storage.k8s.io", "csinodes", "n1",
            "{apiVersion: storage.k8s.io/v1, kind: CSINode, metadata: {name: n1}, spec: {drivers: "
            "[{name: d.io, nodeID: n1, allocatable: {count: 1}}]}}"},
        {"storage.k8s.io", "csidrivers", "d.io",
            "{apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: d.io}, spec: "
            "{preventPodSchedulingIfMissing: true}}"},
        {"resource.k8s.io", "resourceclaims", "device",
            "{apiVersion: resource.k8s.io/v1, kind: ResourceClaim, metadata: {name: device, "
            "namespace: default}, spec: {devices: {" DEVICE_RIG_ONE "}}}"},
        {"resource.k8s.io", "resourceslices", "n2",
            "{apiVersion: resource.k8s.io/v1, kind: ResourceSlice, metadata: {name: n2}, spec: "
            "{driver: d.io, nodeName: n2, pool: {name: n2, generation: 1, resourceSliceCount: 1}, "
            "devices: [{name: a}]}}"}};
    const unsigned count = sizeof objects / sizeof objects[0], which = roll(dice, count + 1);
    struct doc doc;

    if (which == count) {
        assert_true(
            paper_cluster_get(&rig->cluster, "", "namespaces", "default", &rig->arena, &doc));
        tree_set(yaml_doc_tree(), tree_object_in(yaml_doc_tree(), &doc, "metadata"), "labels",
            *yaml_doc("{%s}", roll(dice, 2) == 0 ? "open: x" : "shut: x"));
        assert_int_equal(paper_cluster_update(&rig->cluster, &doc), ERR_OK);
    } else if (!paper_cluster_get(&rig->cluster, objects[which].group, objects[which].resource,
                   objects[which].name, &rig->arena, &doc)) {
        replayed_scheduler_create(rig, objects[which].yaml);
    } else {
        tree_set(yaml_doc_tree(), tree_object_in(yaml_doc_tree(), &doc, "metadata"), "finalizers",
            doc_array());
        assert_int_equal(paper_cluster_update(&rig->cluster, &doc), ERR_OK);
        (void)replayed_scheduler_delete(
            rig, objects[which].group, objects[which].resource, objects[which].name);
    }
}

TEST(after_any_changes_a_pass_decides_as_one_without_a_memory)
{
    struct dice dice = dice_start("pod_queue", 93);
    struct scheduler_rig rig;

    replayed_scheduler_init(&rig, dice_next(&dice));
    device_rig_put(&rig, "DeviceClass", "any", "");
    for (unsigned i = 0; i < NODES; i++) {
        add_node(&rig, PRINTED("n%u", i), i % 2);
    }
    add_backlog(&rig);
    for (unsigned step = 0; step < STEPS; step++) {
        for (unsigned left = 1 + roll(&dice, 2); left > 0; left--) {
            const unsigned action = roll(&dice, 8);

            if (action < 5) {
                toggle_pod(&rig, &dice);
            } else if (action < 6) {
                change_node(&rig, &dice);
            } else {
                toggle_other(&rig, &dice);
            }
        }
        if (roll(&dice, 4) == 0) {
            (void)paper_cluster_step(&rig.cluster); /* Its commands may meet a conflict. */
        } else {
            paper_cluster_advance(&rig.cluster, 100);
            paper_cluster_settle(&rig.cluster);
        }
    }
    scheduler_rig_deinit(&rig);
}

TEST(the_messages_of_a_long_queue_are_refreshed_later)
{
    const char *last = PRINTED("huge-%u", POD_QUEUE_SHORT_MAX);
    struct scheduler_rig rig;

    replayed_scheduler_init(&rig, 1);
    add_node(&rig, "n0", 0);
    add_backlog(&rig);
    replayed_scheduler_settle(&rig);
    add_node(&rig, "n1", 0);
    replayed_scheduler_settle(&rig);
    scheduler_rig_assert(&rig, last, NULL, "0/1 nodes are available: 1 Insufficient cpu.");
    paper_cluster_advance(&rig.cluster, POD_QUEUE_REFRESH_MS);
    replayed_scheduler_settle(&rig);
    scheduler_rig_assert(&rig, "huge-0", NULL, "0/2 nodes are available: 2 Insufficient cpu.");
    scheduler_rig_assert(&rig, last, NULL, "0/2 nodes are available: 2 Insufficient cpu.");
    assert_int_equal(replayed_scheduler_memory->queue.refresh_ms, 0);
    scheduler_rig_deinit(&rig);
}

static void set_in_pod(
    struct scheduler_rig *rig, const char *part, const char *field, const char *yaml)
{
    struct tree *tree = yaml_doc_tree();
    struct doc pod;

    assert_true(paper_cluster_get(&rig->cluster, "", "pods", "gated", &rig->arena, &pod));
    tree_set(tree, tree_object_in(tree, &pod, part), field, *yaml_doc("%s", yaml));
    assert_int_equal(paper_cluster_update(&rig->cluster, &pod), ERR_OK);
}

TEST(a_refusal_that_meets_a_conflict_is_written_again_although_the_pod_has_conditions)
{
    struct scheduler_rig rig;

    replayed_scheduler_init(&rig, 1);
    add_node(&rig, "n0", 0);
    replayed_scheduler_put_pod(&rig, "gated", "", CPU("99"), "schedulingGates: [{name: a.io/q}]");
    set_in_pod(&rig, "status", "conditions",
        "[{type: PodScheduled, status: 'False', reason: SchedulingGated, "
        "lastTransitionTime: '2027-01-15T08:00:00Z'}]");
    replayed_scheduler_settle(&rig);
    set_in_pod(&rig, "spec", "schedulingGates", "[]");
    assert_true(paper_cluster_step(&rig.cluster));
    assert_int_equal(rig.cluster.flights_count, 1);
    set_in_pod(&rig, "metadata", "annotations", "{a: b}");
    replayed_scheduler_settle(&rig);
    assert_int_equal(rig.cluster.conflicts, 1);
    scheduler_rig_assert(&rig, "gated", NULL, "0/1 nodes are available: 1 Insufficient cpu.");
    scheduler_rig_deinit(&rig);
}

TEST(a_refusal_replaces_a_condition_that_has_no_transition_time)
{
    struct scheduler_rig rig;

    replayed_scheduler_init(&rig, 1);
    add_node(&rig, "n0", 0);
    replayed_scheduler_put_pod(&rig, "gated", "", CPU("99"), "");
    set_in_pod(&rig, "status", "conditions", "[{type: PodScheduled, status: 'False'}]");
    replayed_scheduler_settle(&rig);
    scheduler_rig_assert(&rig, "gated", NULL, "0/1 nodes are available: 1 Insufficient cpu.");
    scheduler_rig_deinit(&rig);
}
