/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <string.h>

#include "schema/builtin.h"
#include "schema/tree.h"
#include "support/volume_rig.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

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

TEST_WITH(a_claim_gets_the_smallest_suitable_volume, setup, teardown)
{
    volume_rig_volume(&rig, "large", "shelf", "9Gi");
    volume_rig_volume(&rig, "small", "shelf", "1Gi");
    volume_rig_volume(&rig, "right", "shelf", "2Gi");
    volume_rig_volume(&rig, "other", "local", "2Gi");
    volume_rig_claim(&rig, "data", "shelf", "1500Mi");
    volume_rig_assert(&rig, "persistentvolumeclaims", "data", "spec.volumeName", "right");
    volume_rig_assert(&rig, "persistentvolumes", "right", "status.phase", "Bound");
    volume_rig_assert(&rig, "persistentvolumes", "right", "spec.claimRef.name", "data");
    volume_rig_assert(&rig, "persistentvolumes", "small", "status.phase", "Available");
}

TEST_WITH(the_class_annotation_goes_before_the_field, setup, teardown)
{
    volume_rig_volume(&rig, "field", "shelf", "1Gi");
    crew_rig_put(&rig,
        "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, annotations: "
        "{volume.beta.kubernetes.io/storage-class: fast}}, spec: {accessModes: [ReadWriteOnce], "
        "storageClassName: shelf, resources: {requests: {storage: 1Gi}}}}");
    volume_rig_assert(&rig, "persistentvolumeclaims", "data", "status.phase", "Pending");
    volume_rig_volume(&rig, "annotation", "fast", "1Gi");
    volume_rig_assert(&rig, "persistentvolumeclaims", "data", "spec.volumeName", "annotation");
}

TEST_WITH(a_pending_claim_reports_why, setup, teardown)
{
    volume_rig_claim(&rig, "a", "local", "1Gi");
    volume_rig_claim(&rig, "b", "nobody", "1Gi");
    crew_rig_wait(&rig, 10000);
    assert_true(
        volume_rig_is_told(&rig, "waiting for first consumer to be created before binding"));
    assert_true(volume_rig_is_told(&rig, "storageclass.storage.k8s.io \"nobody\" not found"));
}

TEST_WITH(a_local_block_volume_is_refused, setup, teardown)
{
    crew_rig_put(&rig,
        "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: "
        "[ReadWriteOnce], volumeMode: Block, storageClassName: local, resources: {requests: "
        "{storage: 1Gi}}}}");
    volume_rig_pod(&rig, "p", "data", "");
    crew_rig_wait(&rig, 10000);
    assert_true(
        volume_rig_is_told(&rig, "the local provisioner does not support volumeMode Block"));
    volume_rig_assert(&rig, "pods", "p", "spec.nodeName", "");
}

TEST_WITH(a_local_volume_grows_with_its_claim, setup, teardown)
{
    struct doc claim, spec, resources, requests, volume;
    struct tree tree;

    volume_rig_claim(&rig, "data", "local", "1Gi");
    volume_rig_pod(&rig, "p", "data", "");
    claim = crew_rig_get(&rig, "persistentvolumeclaims", "data");
    tree_init(&tree, &rig.arena);
    spec = tree_shallow(&tree, tree_at(&claim, "spec"));
    resources = doc_object();
    requests = doc_object();
    tree_set(&tree, &requests, "storage", doc_text("3Gi"));
    tree_set(&tree, &resources, "requests", requests);
    tree_set(&tree, &spec, "resources", resources);
    tree_set(&tree, &claim, "spec", spec);
    crew_rig_put_doc(&rig, builtin_kind(KIND_PERSISTENT_VOLUME_CLAIM), claim);
    crew_rig_settle(&rig);
    volume_rig_assert(&rig, "persistentvolumeclaims", "data", "status.capacity.storage", "3Gi");
    volume = crew_rig_nth(&rig, "persistentvolumes", 0);
    assert_string_equal(crew_rig_text(&rig, &volume, "spec.capacity.storage"), "3Gi");
}

TEST_WITH(a_claim_is_lost_until_its_volume_is_back, setup, teardown)
{
    volume_rig_volume(&rig, "v", "shelf", "1Gi");
    volume_rig_claim(&rig, "data", "shelf", "1Gi");
    crew_rig_drop(&rig, "persistentvolumes", "v");
    crew_rig_settle(&rig);
    volume_rig_assert(&rig, "persistentvolumeclaims", "data", "status.phase", "Lost");
    volume_rig_volume(&rig, "v", "shelf", "1Gi");
    volume_rig_assert(&rig, "persistentvolumeclaims", "data", "status.phase", "Bound");
    volume_rig_assert(&rig, "persistentvolumes", "v", "spec.claimRef.name", "data");
}

TEST_WITH(a_claim_stays_while_a_pod_has_it, setup, teardown)
{
    volume_rig_claim(&rig, "data", "local", "1Gi");
    volume_rig_pod(&rig, "p", "data", "");
    crew_rig_put(&rig,
        "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, deletionTimestamp: "
        "\"2026-01-01T00:00:00Z\", finalizers: [kubernetes.io/pvc-protection]}, spec: "
        "{accessModes: [ReadWriteOnce], storageClassName: local, resources: {requests: {storage: "
        "1Gi}}}}");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "persistentvolumeclaims"), 1);
    crew_rig_drop(&rig, "pods", "p");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "persistentvolumeclaims"), 0);
}

TEST_WITH(a_pod_that_bypassed_the_scheduler_gets_a_volume_on_its_node, setup, teardown)
{
    volume_rig_claim(&rig, "data", "local", "1Gi");
    volume_rig_pod(&rig, "p", "data", ", nodeName: n1");
    volume_rig_assert(&rig, "persistentvolumeclaims", "data", "status.phase", "Bound");
}

TEST_WITH(a_reserved_volume_is_bound_whatever_its_class, setup, teardown)
{
    crew_rig_put(&rig, "{apiVersion: v1, kind: PersistentVolume, metadata: {name: v}, spec: "
                       "{accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: "
                       "/v}, claimRef: {namespace: default, name: data}}}");
    volume_rig_claim(&rig, "other", "local", "1Gi");
    volume_rig_claim(&rig, "data", "local", "1Gi");
    volume_rig_assert(&rig, "persistentvolumeclaims", "other", "spec.volumeName", "");
    volume_rig_assert(&rig, "persistentvolumeclaims", "data", "spec.volumeName", "v");
}

static void set_claim_ref(const char *yaml)
{
    struct tree tree = {.arena = &rig.arena};
    struct doc volume = crew_rig_get(&rig, "persistentvolumes", "v");
    struct doc *spec = tree_object_in(&tree, &volume, "spec");

    (void)doc_object_remove(spec, bytes_of_string("claimRef"));
    if (yaml != NULL) {
        tree_set(&tree, spec, "claimRef", *yaml_doc("%s", yaml));
    }
    crew_rig_put_doc(&rig, builtin_kind(KIND_PERSISTENT_VOLUME), volume);
    crew_rig_settle(&rig);
}

#define NAMING_V(name, size)                                                                       \
    "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: " name                         \
    "}, spec: {accessModes: "                                                                      \
    "[ReadWriteOnce], storageClassName: shelf, volumeName: v, resources: {requests: "              \
    "{storage: " size "}}}}"

TEST_WITH(a_volume_that_lost_its_claim_ref_goes_to_no_other_claim, setup, teardown)
{
    volume_rig_volume(&rig, "v", "shelf", "1Gi");
    volume_rig_claim(&rig, "data", "shelf", "1Gi");
    volume_rig_claim(&rig, "any", "shelf", "1Gi");
    crew_rig_put(&rig, NAMING_V("by-name", "1Gi"));
    set_claim_ref(NULL);
    crew_rig_wait(&rig, 15000);
    volume_rig_assert(&rig, "persistentvolumes", "v", "spec.claimRef.name", "data");
    volume_rig_assert(&rig, "persistentvolumeclaims", "data", "status.phase", "Bound");
    volume_rig_assert(&rig, "persistentvolumeclaims", "any", "status.phase", "Pending");
    volume_rig_assert(&rig, "persistentvolumeclaims", "by-name", "status.phase", "Pending");
}

TEST_WITH(clearing_the_claim_ref_just_before_deleting_the_claim_keeps_the_volume, setup, teardown)
{
    volume_rig_volume(&rig, "v", "shelf", "1Gi");
    volume_rig_claim(&rig, "data", "shelf", "1Gi");
    set_claim_ref(NULL);
    crew_rig_wait(&rig, 14000);
    crew_rig_drop(&rig, "persistentvolumeclaims", "data");
    crew_rig_settle(&rig);
    volume_rig_assert(&rig, "persistentvolumes", "v", "status.phase", "Available");
}

TEST_WITH(a_claim_is_lost_while_its_volume_names_another, setup, teardown)
{
    volume_rig_volume(&rig, "v", "shelf", "1Gi");
    volume_rig_claim(&rig, "data", "shelf", "1Gi");
    set_claim_ref("{namespace: default, name: other}");
    volume_rig_assert(&rig, "persistentvolumeclaims", "data", "status.phase", "Lost");
    assert_int_equal(crew_rig_count_events(&rig, "ClaimMisbound"), 1);
    set_claim_ref("{namespace: default, name: data}");
    volume_rig_assert(&rig, "persistentvolumeclaims", "data", "status.phase", "Bound");
}

TEST_WITH(a_volume_and_a_claim_that_name_each_other_bind_whatever_their_sizes, setup, teardown)
{
    volume_rig_volume(&rig, "v", "shelf", "1Gi");
    set_claim_ref("{namespace: default, name: data}");
    crew_rig_put(&rig, NAMING_V("data", "2Gi"));
    crew_rig_settle(&rig);
    volume_rig_assert(&rig, "persistentvolumeclaims", "data", "status.capacity.storage", "1Gi");
}
