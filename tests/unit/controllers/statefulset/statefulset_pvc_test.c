/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/statefulset/statefulset_pvc.h"

#include <stdio.h>
#include <string.h>

#include "controllers/roster.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

static struct crew_rig rig;

static int setup(void **cmocka_state)
{
    static const struct reactor *const reactors[] = {&statefulset_reactor, &garbage_reactor};

    (void)cmocka_state;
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

static void put_set(int replicas, const char *policy)
{
    char yaml[1024];

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db, uid: "
        "11111111-1111-4111-8111-111111111111}, spec: {replicas: %d, podManagementPolicy: "
        "Parallel, serviceName: d, persistentVolumeClaimRetentionPolicy: {%s}, selector: "
        "{matchLabels: {app: db}}, template: {metadata: {labels: {app: db}}, spec: {containers: "
        "[{name: c, image: i}], volumes: [{name: data, emptyDir: {}}, {name: more, emptyDir: "
        "{}}]}}, volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: "
        "[ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]}}",
        replicas, policy);
    crew_rig_put(&rig, yaml);
    crew_rig_settle(&rig);
}

TEST_WITH(each_pod_has_a_claim_that_stays, setup, teardown)
{
    struct doc pod, claim;

    put_set(2, "whenDeleted: Retain");
    pod = crew_rig_get(&rig, "pods", "db-1");
    claim = crew_rig_get(&rig, "persistentvolumeclaims", "data-db-1");
    assert_string_equal(
        crew_rig_text(&rig, &pod, "spec.volumes.0.persistentVolumeClaim.claimName"), "data-db-1");
    assert_string_equal(crew_rig_text(&rig, &pod, "spec.volumes.1.name"), "more");
    assert_string_equal(crew_rig_text(&rig, &claim, "metadata.labels.app"), "db");
    assert_string_equal(crew_rig_text(&rig, &claim, "metadata.ownerReferences.0.name"), "");
    put_set(0, "whenDeleted: Retain");
    assert_int_equal(crew_rig_count(&rig, "pods"), 0);
    assert_int_equal(crew_rig_count(&rig, "persistentvolumeclaims"), 2);
    put_set(1, "whenDeleted: Retain");
    assert_int_equal(crew_rig_count(&rig, "persistentvolumeclaims"), 2);
}

TEST_WITH(claims_are_deleted_by_the_retention_policy, setup, teardown)
{
    struct doc claim;

    put_set(2, "whenDeleted: Delete, whenScaled: Delete");
    claim = crew_rig_get(&rig, "persistentvolumeclaims", "data-db-1");
    assert_string_equal(
        crew_rig_text(&rig, &claim, "metadata.ownerReferences.0.kind"), "StatefulSet");
    put_set(1, "whenDeleted: Delete, whenScaled: Delete");
    claim = crew_rig_get(&rig, "persistentvolumeclaims", "data-db-1");
    if (claim.type != DOC_NULL) {
        assert_string_equal(crew_rig_text(&rig, &claim, "metadata.ownerReferences.0.kind"), "Pod");
    }
    claim = crew_rig_get(&rig, "persistentvolumeclaims", "data-db-0");
    assert_string_equal(
        crew_rig_text(&rig, &claim, "metadata.ownerReferences.0.kind"), "StatefulSet");
}

/* The claim was deleted with the previous pod, just as the new pod was created. */
TEST_WITH(a_pod_that_waits_for_a_claim_gets_it, setup, teardown)
{
    put_set(2, "whenDeleted: Retain");
    crew_rig_drop(&rig, "persistentvolumeclaims", "data-db-1");
    put_set(2, "whenDeleted: Delete");
    assert_int_equal(crew_rig_count(&rig, "persistentvolumeclaims"), 2);
    assert_int_equal(crew_rig_count(&rig, "pods"), 2);
}

static void put_claim(const char *owner)
{
    char yaml[512];

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data-db-0, "
        "ownerReferences: [{%s}]}, spec: {accessModes: [ReadWriteOnce], resources: {requests: "
        "{storage: 1Gi}}}}",
        owner);
    crew_rig_put(&rig, yaml);
}

static const char *claim_field(const char *path)
{
    struct doc claim = crew_rig_get(&rig, "persistentvolumeclaims", "data-db-0");

    return crew_rig_text(&rig, &claim, path);
}

TEST_WITH(a_claim_with_another_controller_is_left_alone, setup, teardown)
{
    put_claim("apiVersion: example.com/v1, kind: Vault, name: v, controller: true, uid: "
              "22222222-2222-4222-8222-222222222222");
    put_set(1, "whenDeleted: Delete, whenScaled: Delete");
    put_set(0, "whenDeleted: Delete, whenScaled: Delete");
    assert_int_equal(crew_rig_count(&rig, "pods"), 0);
    assert_string_equal(claim_field("metadata.ownerReferences.0.kind"), "Vault");
    assert_string_equal(claim_field("metadata.ownerReferences.1.kind"), "");
    assert_int_equal(crew_rig_count_events(&rig, "ConflictingController"), 1);
}

TEST_WITH(a_plain_reference_to_the_set_becomes_the_controller, setup, teardown)
{
    char owner[128];
    struct doc set, claim;

    put_set(1, "whenDeleted: Retain");
    set = crew_rig_get(&rig, "statefulsets", "db");
    (void)snprintf(owner, sizeof owner, "apiVersion: apps/v1, kind: StatefulSet, name: db, uid: %s",
        crew_rig_text(&rig, &set, "metadata.uid"));
    put_claim(owner);
    put_set(1, "whenDeleted: Delete");
    claim = crew_rig_get(&rig, "persistentvolumeclaims", "data-db-0");
    assert_true(tree_is_true(tree_at(&claim, "metadata.ownerReferences.0"), "controller"));
    assert_string_equal(claim_field("metadata.ownerReferences.1.kind"), "");
}
