/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/volume/volume_needs.h"

#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "schema/tree.h"
#include "support/volume_rig.h"
#include "unit/unit.h"

#define IN_VAIN " preemption: 0/2 nodes are available: 2 Preemption is not helpful for scheduling."

static struct crew_rig rig;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    volume_rig_init(&rig);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
    return 0;
}

/* Whether the stored object has `text` at `path`. */
static bool has(const char *resource, const char *name, const char *path, const char *text)
{
    struct doc doc = crew_rig_get(&rig, resource, name);

    return strcmp(crew_rig_text(&rig, &doc, path), text) == 0;
}

TEST_WITH(a_pod_gets_its_node_and_its_volume_in_one_entry, setup, teardown)
{
    volume_rig_claim(&rig, "data", "local", "1Gi");
    volume_rig_assert(&rig, "persistentvolumeclaims", "data", "status.phase", "Pending");
    crew_rig_put(&rig,
        "{apiVersion: v1, kind: Pod, metadata: {name: p}, spec: {containers: [{name: c, image: "
        "i}], nodeSelector: {kubernetes.io/hostname: n2}, volumes: [{name: v, "
        "persistentVolumeClaim: {claimName: data}}]}}");
    while (!has("pods", "p", "spec.nodeName", "n2")) {
        assert_false(has("persistentvolumeclaims", "data", "status.phase", "Bound"));
        assert_int_equal(crew_rig_count(&rig, "persistentvolumes"), 0);
        crew_rig_turn(&rig);
        if (rig.pending_count > 0) {
            assert_int_equal(crew_rig_commit(&rig), ERR_OK);
        }
    }
    assert_true(has("persistentvolumeclaims", "data", "status.phase", "Bound"));
    assert_true(has("persistentvolumeclaims", "data", "status.capacity.storage", "1Gi"));
    assert_int_equal(crew_rig_count(&rig, "persistentvolumes"), 1);
}

TEST_WITH(the_next_pod_is_scheduled_to_the_node_of_its_volume, setup, teardown)
{
    volume_rig_claim(&rig, "data", "local", "1Gi");
    volume_rig_pod(&rig, "first", "data", ", nodeSelector: {kubernetes.io/hostname: n2}");
    for (int i = 0; i < 8; i++) {
        char name[8];

        (void)snprintf(name, sizeof name, "p%d", i);
        volume_rig_pod(&rig, name, "data", "");
        volume_rig_assert(&rig, "pods", name, "spec.nodeName", "n2");
    }
    volume_rig_pod(&rig, "lost", "data", ", nodeSelector: {kubernetes.io/hostname: n1}");
    volume_rig_assert(&rig, "pods", "lost", "spec.nodeName", "");
    volume_rig_assert(&rig, "pods", "lost", "status.conditions.0.message",
        "0/2 nodes are available: 1 node(s) didn't match PersistentVolume's node affinity, 1 "
        "node(s) didn't match Pod's node affinity/selector." IN_VAIN);
}

TEST_WITH(pods_scheduled_together_get_one_volume_per_claim, setup, teardown)
{
    volume_rig_pod(&rig, "a", "one", "");
    volume_rig_pod(&rig, "b", "one", "");
    volume_rig_pod(&rig, "c", "two", "");
    volume_rig_assert(&rig, "pods", "a", "spec.nodeName", "");
    crew_rig_put(&rig, "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: one}, spec: "
                       "{accessModes: [ReadWriteOnce], storageClassName: local, resources: "
                       "{requests: {storage: 1Gi}}}}");
    volume_rig_claim(&rig, "two", "local", "1Gi");
    {
        struct doc a = crew_rig_get(&rig, "pods", "a"), b = crew_rig_get(&rig, "pods", "b");

        assert_string_not_equal(crew_rig_text(&rig, &a, "spec.nodeName"), "");
        assert_string_equal(
            crew_rig_text(&rig, &a, "spec.nodeName"), crew_rig_text(&rig, &b, "spec.nodeName"));
    }
    assert_int_equal(crew_rig_count(&rig, "persistentvolumes"), 2);
}

TEST_WITH(a_pod_reports_which_claim_blocks_it, setup, teardown)
{
    volume_rig_pod(&rig, "p", "data", "");
    volume_rig_assert(&rig, "pods", "p", "status.conditions.0.message",
        "0/2 nodes are available: 2 persistentvolumeclaim \"data\" not found." IN_VAIN);
    volume_rig_claim(&rig, "data", "shelf", "1Gi");
    volume_rig_assert(&rig, "pods", "p", "status.conditions.0.message",
        "0/2 nodes are available: 2 pod has unbound immediate PersistentVolumeClaims." IN_VAIN);
    volume_rig_volume(&rig, "v", "shelf", "1Gi");
    volume_rig_assert(&rig, "pods", "p", "status.conditions.0.status", "True");
}

TEST_WITH(a_read_write_once_pod_claim_blocks_other_pods, setup, teardown)
{
    crew_rig_put(&rig,
        "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: "
        "[ReadWriteOncePod], storageClassName: local, resources: {requests: {storage: 1Gi}}}}");
    volume_rig_pod(&rig, "a", "data", "");
    volume_rig_pod(&rig, "b", "data", "");
    volume_rig_assert(&rig, "pods", "b", "spec.nodeName", "");
    crew_rig_drop(&rig, "pods", "a");
    crew_rig_settle(&rig);
    volume_rig_assert(&rig, "pods", "b", "status.conditions.0.status", "True");

    /* One pass of the scheduler sees both waiting pods and a free claim. */
    volume_rig_pod(&rig, "c", "data", ", priority: 0");
    volume_rig_pod(&rig, "d", "data", ", priority: -1");
    crew_rig_drop(&rig, "pods", "b");
    crew_rig_settle(&rig);
    volume_rig_assert(&rig, "pods", "c", "status.conditions.0.status", "True");
    volume_rig_assert(&rig, "pods", "d", "spec.nodeName", "");
}

TEST_WITH(an_external_provisioner_is_given_the_selected_node, setup, teardown)
{
    volume_rig_claim(&rig, "data", "outside", "1Gi");
    volume_rig_pod(&rig, "p", "data", "");
    volume_rig_assert(&rig, "pods", "p", "spec.nodeName", "");
    volume_rig_assert(&rig, "persistentvolumeclaims", "data", "status.phase", "Pending");
    volume_rig_volume(&rig, "v", "outside", "2Gi");
    volume_rig_assert(&rig, "persistentvolumeclaims", "data", "spec.volumeName", "v");
    volume_rig_assert(&rig, "pods", "p", "status.conditions.0.status", "True");
}

/* Whether the claim's selected-node annotation names `node`. */
static bool has_selected(const char *claim, const char *node)
{
    struct doc doc = crew_rig_get(&rig, "persistentvolumeclaims", claim);
    const struct doc *notes = tree_at(&doc, "metadata.annotations");

    return notes != NULL && text_is(tree_text(notes, VOLUME_CLAIM_SELECTED_NODE), node);
}

/* Create the CSI driver of the class `disk`, which reports its capacity. */
static void put_driver(void)
{
    crew_rig_put(&rig,
        "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, "
        "provisioner: d, volumeBindingMode: WaitForFirstConsumer}");
    crew_rig_put(&rig, "{apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: d}, "
                       "spec: {storageCapacity: true}}");
    crew_rig_put(&rig,
        "{apiVersion: storage.k8s.io/v1, kind: CSIStorageCapacity, metadata: {name: r}, "
        "storageClassName: disk, capacity: 1Gi, nodeTopology: {matchLabels: "
        "{kubernetes.io/hostname: n2}}}");
}

TEST_WITH(provisioning_respects_storage_capacity, setup, teardown)
{
    put_driver();
    volume_rig_claim(&rig, "large", "disk", "2Gi");
    volume_rig_pod(&rig, "p", "large", "");
    volume_rig_assert(&rig, "pods", "p", "status.conditions.0.message",
        "0/2 nodes are available: 2 node(s) did not have enough free storage." IN_VAIN);
    volume_rig_claim(&rig, "small", "disk", "1Gi");
    volume_rig_pod(&rig, "q", "small", "");
    assert_true(has_selected("small", "n2"));
}

static void put_disk(const char *name, const char *size, const char *requirement)
{
    crew_rig_put(&rig,
        (const char *)text_format(&rig.arena,
            "{apiVersion: v1, kind: PersistentVolume, metadata: {name: %s}, spec: {accessModes: "
            "[ReadWriteOnce], storageClassName: outside, capacity: {storage: %s}, local: {path: "
            "/d}, "
            "nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: "
            "kubernetes.io/hostname, %s}]}]}}}}",
            name, size, requirement)
            .base);
}

TEST_WITH(a_claim_gets_the_smallest_volume_that_its_node_can_access, setup, teardown)
{
    static const char *const order[] = {"local-small", "shared", "local-large", "not-n1"};

    put_disk("elsewhere", "1Gi", "operator: In, values: [n1]");
    put_disk("not-n2", "1Gi", "operator: NotIn, values: [n2]");
    put_disk("not-n1", "5Gi", "operator: NotIn, values: [n1]");
    put_disk("local-large", "4Gi", "operator: In, values: [n2]");
    put_disk("shared", "3Gi", "operator: In, values: [n1, n2]");
    put_disk("local-small", "2Gi", "operator: In, values: [n2]");
    for (size_t i = 0; i < sizeof order / sizeof order[0]; i++) {
        volume_rig_claim(&rig, order[i], "outside", "1Gi");
        volume_rig_pod(&rig, order[i], order[i], ", nodeSelector: {kubernetes.io/hostname: n2}");
        volume_rig_assert(&rig, "persistentvolumeclaims", order[i], "spec.volumeName", order[i]);
    }
}

TEST_WITH(a_reserved_volume_is_bound_without_a_pod, setup, teardown)
{
    volume_rig_volume(&rig, "free", "outside", "1Gi");
    crew_rig_put(&rig,
        "{apiVersion: v1, kind: PersistentVolume, metadata: {name: kept}, spec: {accessModes: "
        "[ReadWriteOnce], storageClassName: shelf, capacity: {storage: 2Gi}, hostPath: {path: /d}, "
        "claimRef: {namespace: default, name: mine}}}");
    volume_rig_claim(&rig, "other", "outside", "1Gi");
    volume_rig_claim(&rig, "mine", "outside", "1Gi");
    volume_rig_assert(&rig, "persistentvolumeclaims", "other", "spec.volumeName", "");
    volume_rig_assert(&rig, "persistentvolumeclaims", "mine", "spec.volumeName", "kept");
}
