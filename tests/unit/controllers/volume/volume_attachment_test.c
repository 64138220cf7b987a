/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>

#include "controllers/roster.h"
#include "schema/builtin.h"
#include "schema/tree.h"
#include "support/volume_rig.h"
#include "unit/unit.h"

#define ATTACHMENTS "volumeattachments"
#define IN_USE "kubernetes.io/csi/d^v"

static struct crew_rig rig;

static void put_node(const char *name, const char *ready, const char *more)
{
    char yaml[512];

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: v1, kind: Node, metadata: {name: %s}%s, status: {volumesInUse: "
        "['" IN_USE "'], conditions: [{type: Ready, status: '%s', lastTransitionTime: "
        "'2026-01-01T00:00:00Z'}]}}",
        name, more, ready);
    crew_rig_put(&rig, yaml);
    crew_rig_settle(&rig);
}

/* Two nodes, and a driver's volume with its claim. */
static int setup(void **cmocka_state)
{
    static const struct reactor *const reactors[] = {&volume_attachment_reactor};

    (void)cmocka_state;
    crew_rig_init(&rig, reactors, 1);
    rig.now_ms = 1767225600000; /* 2026-01-01T00:00:00Z */
    crew_mail_begin(&rig.mail);
    put_node("n1", "True", "");
    put_node("n2", "True", "");
    crew_rig_put(&rig, "{apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: d}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: PersistentVolume, metadata: {name: pv}, spec: "
                       "{accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, claimRef: "
                       "{namespace: default, name: c}, csi: {driver: d, volumeHandle: v}}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: c}, spec: "
                       "{accessModes: [ReadWriteOnce], volumeName: pv, resources: {requests: "
                       "{storage: 1Gi}}}, status: {phase: Bound}}");
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
    return 0;
}

/* Update the attachment's status, as an external-attacher would. */
static void answer(const char *path, struct doc value)
{
    struct doc attachment = crew_rig_nth(&rig, ATTACHMENTS, 0), status = doc_object();
    struct tree tree;

    tree_init(&tree, &rig.arena);
    tree_set(&tree, &status, "attached", doc_bool(false));
    tree_set(&tree, &status, path, value);
    tree_set(&tree, &attachment, "status", status);
    crew_rig_put_doc(&rig, builtin_kind(KIND_VOLUME_ATTACHMENT), attachment);
    crew_rig_settle(&rig);
}

static void unmount(const char *node)
{
    struct doc doc = crew_rig_get(&rig, "nodes", node), status;
    struct tree tree;

    tree_init(&tree, &rig.arena);
    status = tree_shallow(&tree, tree_at(&doc, "status"));
    tree_set(&tree, &status, "volumesInUse", doc_null());
    tree_set(&tree, &doc, "status", status);
    crew_rig_put_doc(&rig, builtin_kind(KIND_NODE), doc);
    crew_rig_settle(&rig);
}

TEST_WITH(a_volume_is_attached_and_then_detached_once_unmounted, setup, teardown)
{
    struct doc attachment;

    volume_rig_pod(&rig, "p", "c", ", nodeName: n1");
    assert_int_equal(crew_rig_count(&rig, ATTACHMENTS), 1);
    attachment = crew_rig_nth(&rig, ATTACHMENTS, 0);
    /* printf vdn1 | sha256sum */
    assert_string_equal(crew_rig_text(&rig, &attachment, "metadata.name"),
        "csi-f07ae26869069bafd79be55cd370d52a16635c2e0042fd7e2125f6dfaa943ddb");
    assert_string_equal(crew_rig_text(&rig, &attachment, "spec.source.persistentVolumeName"), "pv");
    answer("attachError", doc_object());
    assert_true(volume_rig_is_told(&rig, "AttachVolume.Attach failed for volume \"pv\" : "));
    answer("attached", doc_bool(true));
    assert_true(volume_rig_is_told(&rig, "AttachVolume.Attach succeeded for volume \"pv\" "));
    volume_rig_assert(&rig, "nodes", "n1", "status.volumesAttached.0.name", IN_USE);
    crew_rig_drop(&rig, "pods", "p");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, ATTACHMENTS), 1);
    unmount("n1");
    assert_int_equal(crew_rig_count(&rig, ATTACHMENTS), 0);
    volume_rig_assert(&rig, "nodes", "n1", "status.volumesAttached.0.name", "");
}

TEST_WITH(a_second_node_waits_for_a_read_write_once_volume, setup, teardown)
{
    struct doc attachment;

    volume_rig_pod(&rig, "p", "c", ", nodeName: n1");
    answer("attached", doc_bool(true));
    volume_rig_pod(&rig, "q", "c", ", nodeName: n2");
    assert_int_equal(crew_rig_count(&rig, ATTACHMENTS), 1);
    assert_true(volume_rig_is_told(
        &rig, "Multi-Attach error for volume \"pv\" Volume is already used by pod(s) p"));
    crew_rig_drop(&rig, "pods", "p");
    unmount("n1");
    attachment = crew_rig_nth(&rig, ATTACHMENTS, 0);
    assert_string_equal(crew_rig_text(&rig, &attachment, "spec.nodeName"), "n2");
}

/* A volume that is already attached causes no event, and does not suppress events about others. */
TEST_WITH(a_node_with_other_volumes_still_gets_the_multi_attach_error, setup, teardown)
{
    crew_rig_put(&rig, "{apiVersion: v1, kind: PersistentVolume, metadata: {name: pw}, spec: "
                       "{accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, claimRef: "
                       "{namespace: default, name: e}, csi: {driver: d, volumeHandle: w}}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: e}, spec: "
                       "{accessModes: [ReadWriteOnce], volumeName: pw, resources: {requests: "
                       "{storage: 1Gi}}}, status: {phase: Bound}}");
    volume_rig_pod(&rig, "o", "e", ", nodeName: n2");
    answer("attached", doc_bool(true));
    volume_rig_pod(&rig, "p", "c", ", nodeName: n1");
    volume_rig_pod(&rig, "q", "c", ", nodeName: n2");
    assert_true(volume_rig_is_told(
        &rig, "Multi-Attach error for volume \"pv\" Volume is already used by pod(s) p"));
}

TEST_WITH(a_lost_nodes_volumes_are_free_after_six_minutes, setup, teardown)
{
    volume_rig_pod(&rig, "p", "c", ", nodeName: n1");
    put_node("n1", "Unknown", "");
    crew_rig_drop(&rig, "pods", "p");
    crew_rig_wait(&rig, 350000);
    assert_int_equal(crew_rig_count(&rig, ATTACHMENTS), 1);
    crew_rig_wait(&rig, 11000);
    assert_int_equal(crew_rig_count(&rig, ATTACHMENTS), 0);
}

TEST_WITH(a_transition_time_in_the_future_does_not_force_a_detach, setup, teardown)
{
    volume_rig_pod(&rig, "p", "c", ", nodeName: n1");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: n1}, status: {volumesInUse: "
                       "['" IN_USE "'], conditions: [{type: Ready, status: 'False', "
                       "lastTransitionTime: '2026-01-01T00:01:00Z'}]}}");
    crew_rig_drop(&rig, "pods", "p");
    crew_rig_wait(&rig, 1000);
    assert_int_equal(crew_rig_count(&rig, ATTACHMENTS), 1);
}

TEST_WITH(an_out_of_service_node_is_detached_at_once, setup, teardown)
{
    volume_rig_pod(&rig, "p", "c", ", nodeName: n1");
    crew_rig_drop(&rig, "pods", "p");
    put_node("n1", "Unknown",
        ", spec: {taints: [{key: node.kubernetes.io/out-of-service, effect: NoExecute}]}");
    assert_int_equal(crew_rig_count(&rig, ATTACHMENTS), 0);
}

TEST_WITH(a_node_that_was_deleted_has_its_volumes_for_six_minutes, setup, teardown)
{
    volume_rig_pod(&rig, "p", "c", ", nodeName: n1");
    crew_rig_drop(&rig, "nodes", "n1");
    crew_rig_settle(&rig);
    crew_rig_drop(&rig, "pods", "p");
    crew_rig_wait(&rig, 350000);
    assert_int_equal(crew_rig_count(&rig, ATTACHMENTS), 1);
    crew_rig_wait(&rig, 11000);
    assert_int_equal(crew_rig_count(&rig, ATTACHMENTS), 0);
}

TEST_WITH(a_volume_without_a_csi_driver_object_is_attached, setup, teardown)
{
    crew_rig_drop(&rig, "csidrivers", "d");
    volume_rig_pod(&rig, "p", "c", ", nodeName: n1");
    assert_int_equal(crew_rig_count(&rig, ATTACHMENTS), 1);
}

TEST_WITH(an_unmounted_volume_is_detached_if_its_driver_no_longer_attaches, setup, teardown)
{
    volume_rig_pod(&rig, "p", "c", ", nodeName: n1");
    crew_rig_drop(&rig, "csidrivers", "d");
    unmount("n1");
    assert_int_equal(crew_rig_count(&rig, ATTACHMENTS), 1);
    put_node("n1", "True", "");
    crew_rig_put(&rig, "{apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: d}, "
                       "spec: {attachRequired: false}}");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, ATTACHMENTS), 1);
    unmount("n1");
    assert_int_equal(crew_rig_count(&rig, ATTACHMENTS), 0);
}

TEST_WITH(an_ephemeral_volume_is_attached_after_another_node_detaches_it, setup, teardown)
{
    struct doc attachment;

    crew_rig_put(&rig, "{apiVersion: v1, kind: PersistentVolume, metadata: {name: pv}, spec: "
                       "{accessModes: [ReadWriteOnce], claimRef: {namespace: default, name: "
                       "q-data}, csi: {driver: d, volumeHandle: v}}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: q-data}, "
                       "spec: {volumeName: pv}, status: {phase: Bound}}");
    volume_rig_pod(&rig, "p", "q-data", ", nodeName: n1");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Pod, metadata: {name: q}, spec: {nodeName: n2, "
                       "containers: [{name: c, image: i}], volumes: [{name: data, ephemeral: "
                       "{volumeClaimTemplate: {spec: {}}}}]}}");
    crew_rig_settle(&rig);
    crew_rig_drop(&rig, "pods", "p");
    unmount("n1");
    attachment = crew_rig_nth(&rig, ATTACHMENTS, 0);
    assert_string_equal(crew_rig_text(&rig, &attachment, "spec.nodeName"), "n2");
}

TEST_WITH(a_claim_that_only_names_a_volume_does_not_attach_it, setup, teardown)
{
    crew_rig_put(&rig, "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: e}, spec: "
                       "{accessModes: [ReadWriteOnce], volumeName: pv, resources: {requests: "
                       "{storage: 1Gi}}}, status: {phase: Pending}}");
    volume_rig_pod(&rig, "p", "e", ", nodeName: n1");
    assert_int_equal(crew_rig_count(&rig, ATTACHMENTS), 0);
}

TEST_WITH(a_mounted_volume_stays_attached_without_its_persistent_volume, setup, teardown)
{
    volume_rig_pod(&rig, "p", "c", ", nodeName: n1");
    crew_rig_drop(&rig, "persistentvolumes", "pv");
    answer("attached", doc_bool(true));
    assert_int_equal(crew_rig_count(&rig, ATTACHMENTS), 1);
    volume_rig_assert(&rig, "nodes", "n1", "status.volumesAttached.0.name", IN_USE);
    unmount("n1");
    assert_int_equal(crew_rig_count(&rig, ATTACHMENTS), 0);
}

TEST_WITH(the_six_minutes_start_when_the_pod_is_gone, setup, teardown)
{
    volume_rig_pod(&rig, "p", "c", ", nodeName: n1");
    put_node("n1", "Unknown", "");
    crew_rig_wait(&rig, 600000);
    crew_rig_drop(&rig, "pods", "p");
    crew_rig_wait(&rig, 350000);
    assert_int_equal(crew_rig_count(&rig, ATTACHMENTS), 1);
    crew_rig_wait(&rig, 11000);
    assert_int_equal(crew_rig_count(&rig, ATTACHMENTS), 0);
}

#define POD(name, node, claim)                                                                     \
    "{apiVersion: v1, kind: Pod, metadata: {name: " name "}, spec: {nodeName: " node ", "          \
    "containers: [{name: c, image: i}], volumes: [{name: v, persistentVolumeClaim: "               \
    "{claimName: " claim "}}]}}"

TEST_WITH(two_volumes_of_one_disk_are_attached_in_turn, setup, teardown)
{
    struct doc attachment;

    crew_rig_put(&rig, "{apiVersion: v1, kind: PersistentVolume, metadata: {name: pw}, spec: "
                       "{accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, claimRef: "
                       "{namespace: default, name: e}, csi: {driver: d, volumeHandle: v}}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: e}, spec: "
                       "{volumeName: pw}, status: {phase: Bound}}");
    crew_rig_put(&rig, POD("p", "n1", "c"));
    crew_rig_put(&rig, POD("q", "n2", "e"));
    crew_rig_wait(&rig, 10000);
    assert_int_equal(crew_rig_count(&rig, ATTACHMENTS), 1);
    assert_int_equal(crew_rig_count_events(&rig, "FailedAttachVolume"), 1);
    crew_rig_drop(&rig, "pods", "p");
    unmount("n1");
    crew_rig_wait(&rig, 10000);
    attachment = crew_rig_nth(&rig, ATTACHMENTS, 0);
    assert_string_equal(crew_rig_text(&rig, &attachment, "spec.nodeName"), "n2");
}
