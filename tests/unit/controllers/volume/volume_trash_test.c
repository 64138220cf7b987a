/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/volume/volume_trash.h"

#include <stdio.h>

#include "support/restore_entry.h"
#include "support/volume_rig.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define HOUR_MS UINT64_C(3600000)
#define YEAR_MS (HOUR_MS * 24 * 365)

static struct crew_rig rig;

/* A local volume whose claim is gone. */
static void put_volume_with_retention(const char *retention, const char *policy, const char *phase)
{
    char yaml[1024];

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: v1, kind: PersistentVolume, metadata: {name: v, annotations: "
        "{reckon.dev/trash-retention: %s}}, spec: {capacity: {storage: 1Gi}, accessModes: "
        "[ReadWriteOnce], persistentVolumeReclaimPolicy: %s, local: {path: persistent/v}, "
        "claimRef: {namespace: default, name: c, uid: gone}, nodeAffinity: {required: "
        "{nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, "
        "values: [n1]}]}]}}}, status: {phase: %s}}",
        retention, policy, phase);
    crew_rig_put(&rig, yaml);
    crew_rig_settle(&rig);
}

static void put_volume(const char *policy, const char *phase)
{
    put_volume_with_retention("3h", policy, phase);
}

static void put_second_volume(void)
{
    crew_rig_put(&rig, "{apiVersion: v1, kind: PersistentVolume, metadata: {name: saved}, spec: "
                       "{capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: "
                       "/data/persistent/v/db}}}");
}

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

static bool is_in_trash(void)
{
    assert_int_equal(
        crew_rig_count(&rig, "trashedvolumes") + crew_rig_count(&rig, "persistentvolumes"), 1);
    return crew_rig_count(&rig, "trashedvolumes") == 1;
}

static void move_clock(uint64_t by_ms)
{
    rig.now_ms += by_ms;
    rig.jump_ms += by_ms;
    crew_rig_settle(&rig);
}

TEST_WITH(a_volume_expires_on_time_whatever_the_wall_clock_does, setup, teardown)
{
    put_volume("Delete", "Bound");
    move_clock(YEAR_MS);
    crew_rig_wait(&rig, HOUR_MS);
    volume_rig_assert(&rig, "trashedvolumes", "v", "status.remainingSeconds", "7200");
    move_clock(0 - 2 * YEAR_MS);
    crew_rig_wait(&rig, HOUR_MS);
    crew_rig_wait(&rig, HOUR_MS - 5000);
    assert_true(is_in_trash());
    crew_rig_wait(&rig, 10000);
    assert_false(is_in_trash());
    volume_rig_assert(&rig, "persistentvolumes", "v", "status.phase", "Released");
    volume_rig_assert(
        &rig, "persistentvolumes", "v", "spec.persistentVolumeReclaimPolicy", "Delete");
}

TEST_WITH(a_volume_that_the_node_may_be_erasing_is_not_trashed, setup, teardown)
{
    put_volume("Delete", "Released");
    assert_false(is_in_trash());
}

TEST_WITH(the_volume_of_a_deleted_node_is_trashed_until_it_expires, setup, teardown)
{
    crew_rig_drop(&rig, "nodes", "n1");
    put_volume("Delete", "Bound");
    assert_true(is_in_trash());
    crew_rig_wait(&rig, 4 * HOUR_MS);
    assert_int_equal(crew_rig_count(&rig, "trashedvolumes"), 0);
    assert_int_equal(crew_rig_count(&rig, "persistentvolumes"), 0);
}

TEST_WITH(a_volume_that_an_administrator_recreates_is_not_erased, setup, teardown)
{
    put_volume("Delete", "Bound");
    assert_true(is_in_trash());
    put_volume("Retain", "Pending");
    crew_rig_wait(&rig, 4 * HOUR_MS);
    assert_false(is_in_trash());
    volume_rig_assert(
        &rig, "persistentvolumes", "v", "spec.persistentVolumeReclaimPolicy", "Retain");
}

TEST_WITH(a_directory_that_another_volume_uses_is_not_erased, setup, teardown)
{
    put_volume("Delete", "Bound");
    put_second_volume();
    crew_rig_wait(&rig, 4 * HOUR_MS);
    assert_int_equal(crew_rig_count(&rig, "trashedvolumes"), 0);
    assert_int_equal(crew_rig_count(&rig, "persistentvolumes"), 1);
}

TEST_WITH(a_shared_directory_is_retained_without_the_trash_too, setup, teardown)
{
    put_second_volume();
    put_volume_with_retention("0s", "Delete", "Bound");
    volume_rig_assert(&rig, "persistentvolumes", "v", "status.phase", "Released");
    volume_rig_assert(
        &rig, "persistentvolumes", "v", "spec.persistentVolumeReclaimPolicy", "Retain");
}

static void restore_cluster(void)
{
    AUTO(buffer_deinit) struct buffer entry = {.size_max = 1024};

    crew_rig_wait(&rig, 5000);
    assert_int_equal(crew_rig_apply(&rig, restore_entry(rig.now_ms, &entry)), ERR_OK);
}

TEST_WITH(a_restored_volume_does_not_expire, setup, teardown)
{
    put_volume("Delete", "Bound");
    restore_cluster();
    crew_rig_wait(&rig, 4 * HOUR_MS);
    assert_true(is_in_trash());
    volume_rig_assert(&rig, "trashedvolumes", "v", "status.expirationTimestamp", "");
}

TEST_WITH(a_volume_deleted_after_a_restore_expires, setup, teardown)
{
    restore_cluster();
    put_volume("Delete", "Bound");
    crew_rig_wait(&rig, 4 * HOUR_MS);
    assert_false(is_in_trash());
}

TEST_WITH(a_local_volume_uses_only_its_own_directory, setup, teardown)
{
    AUTO(view_release) struct view *view = NULL;

    put_volume("Retain", "Bound");
    view = state_view(rig.state);
    assert_true(volume_trash_is_directory_used(view, bytes_of_string("persistent/v"), NULL));
    assert_false(volume_trash_is_directory_used(view, bytes_of_string("persistent/w"), NULL));
}

TEST_WITH(an_undeleted_volume_is_not_marked_without_a_restore, setup, teardown)
{
    AUTO(view_release) struct view *view = state_view(rig.state);
    struct doc *volume = yaml_doc("{metadata: {}}");

    volume_trash_mark_undeleted(view, yaml_doc_tree(), volume);
    yaml_doc_assert(volume, "{metadata: {}}");
}

#define DELETED_RECORD(name, finalizer)                                                            \
    "{apiVersion: reckon.dev/v1, kind: TrashedVolume, metadata: {name: " name                      \
    ", deletionTimestamp: '2023-01-01T00:00:00Z', finalizers: [" finalizer                         \
    "]}, spec: {volume: {local: {path: persistent/w}}}}"

TEST_WITH(a_record_erases_nothing_without_its_finalizer_or_with_a_new_volume, setup, teardown)
{
    put_second_volume();
    crew_rig_put(&rig, DELETED_RECORD("w", "example.com/other"));
    crew_rig_put(&rig, DELETED_RECORD("saved", VOLUME_TRASH_FINALIZER));
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "trashedvolumes"), 1);
    assert_int_equal(crew_rig_count(&rig, "persistentvolumes"), 1);
}
