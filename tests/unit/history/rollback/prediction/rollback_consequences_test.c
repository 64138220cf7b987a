/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/prediction/rollback_consequences.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "support/rollback_rig.h"
#include "unit/unit.h"

#define SHOP ROLLBACK_RIG_SHOP
#define DRY ",\"dryRun\":true"
#define DB                                                                                         \
    "\"objects\":[{\"group\":\"apps\",\"resource\":\"statefulsets\",\"namespace\":\"shop\","       \
    "\"name\":\"db\"}]"
#define WHEN_SCALED "persistentVolumeClaimRetentionPolicy: {whenScaled: Delete},"
#define RETAIN "{\"spec\":{\"persistentVolumeReclaimPolicy\":\"Retain\"}}"
#define WEB(spec)                                                                                  \
    "spec: {replicas: 2, minReadySeconds: 1, selector: {matchLabels: {app: web}}, template: "      \
    "{metadata: {labels: {app: web}}, " spec "}}"
#define NEW_TEMPLATE "{\"spec\":{\"template\":{\"metadata\":{\"labels\":{\"v\":\"2\"}}}}}"

static void scale(int replicas)
{
    char patch[64];

    (void)snprintf(patch, sizeof patch, "{\"spec\":{\"replicas\":%d}}", replicas);
    rollback_rig_patch("statefulsets/db", patch);
    rollback_rig_settle();
}

/* Rolling back scales the set from 2 to 1, which deletes the claim d-db-1. */
static void grow_set(void)
{
    rollback_rig_create_set(1, WHEN_SCALED);
    rollback_rig_mark();
    scale(2);
}

TEST_WITH(
    a_scale_down_that_deletes_a_claim_needs_confirmation, rollback_rig_setup, rollback_rig_teardown)
{
    grow_set();
    rollback_rig_ask(SHOP DRY, 200);
    assert_string_equal(rollback_rig_listed("consequences"),
        "deleteData persistentvolumeclaim/d-db-1, deletePods statefulset/db");
    assert_int_equal(tree_int(&rollback_rig.answer.doc, "dataLoss"), 1);
    rollback_rig_ask(SHOP, 409);
    assert_true(rollback_rig_says("persistentvolumeclaim/d-db-1: volume pvc-"));
    assert_string_equal(rollback_rig_field("statefulsets/db", "spec.replicas"), "2");
    rollback_rig_ask(SHOP ",\"deleteData\":true", 200);
    rollback_rig_settle();
    assert_string_equal(rollback_rig_field("pvc/d-db-1", "status.phase"), "absent");
    assert_string_equal(rollback_rig_field("pvc/d-db-0", "status.phase"), "Bound");
}

TEST_WITH(
    a_scale_down_that_waits_for_a_broken_pod_counts_too, rollback_rig_setup, rollback_rig_teardown)
{
    grow_set();
    rollback_rig_patch("pods/db-0/status",
        "{\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":\"False\"}]}}");
    rollback_rig_patch("pods/db-1", "{\"metadata\":{\"finalizers\":[\"example.org/slow\"]}}");
    rollback_rig_ask(SHOP, 409);
    assert_true(rollback_rig_says("persistentvolumeclaim/d-db-1"));
}

TEST_WITH(
    a_scale_down_by_an_existing_autoscaler_counts_too, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create_set(2, WHEN_SCALED);
    rollback_rig_mark();
    rollback_rig_delete("statefulsets/db");
    rollback_rig_create("horizontalpodautoscalers/a",
        "spec: {maxReplicas: 1, scaleTargetRef: {apiVersion: "
        "apps/v1beta2, kind: StatefulSet, name: db}}");
    rollback_rig_ask(DB, 409);
    assert_true(rollback_rig_says("persistentvolumeclaim/d-db-1"));
}

TEST_WITH(
    a_scale_down_that_waits_for_a_refused_pod_counts_too, rollback_rig_setup, rollback_rig_teardown)
{
    grow_set();
    rollback_rig_patch("namespaces/shop",
        "{\"metadata\":{\"labels\":{\"pod-security.kubernetes.io/enforce\":\"restricted\"}}}");
    rollback_rig_delete("pods/db-0");
    rollback_rig_settle();
    assert_string_equal(rollback_rig_field("pods/db-0", "status.phase"), "absent");
    rollback_rig_ask(DB, 409);
    assert_true(rollback_rig_says("persistentvolumeclaim/d-db-1"));
}

TEST_WITH(undoing_a_new_namespace_deletes_its_claims, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_delete("namespaces/shop");
    rollback_rig_mark();
    api_rig_make_namespace(&rollback_rig.api, "shop");
    rollback_rig_create_set(1, "");
    rollback_rig_create("configmaps/settings", "");
    rollback_rig_settle();
    rollback_rig_ask("\"dryRun\":true", 200);
    assert_string_equal(rollback_rig_listed("changes"), "delete namespace/shop");
    assert_non_null(strstr(rollback_rig_listed("consequences"),
        "deleteData persistentvolumeclaim/d-db-0, delete configmap/settings, "));
    rollback_rig_ask("", 409);
    assert_true(rollback_rig_says("persistentvolumeclaim/d-db-0 -n shop"));
}

TEST_WITH(
    undoing_a_new_statefulset_deletes_the_claims_it_owns, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_mark();
    rollback_rig_create_set(1, "persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete},");
    rollback_rig_settle();
    rollback_rig_ask(SHOP, 409);
    assert_true(rollback_rig_says("persistentvolumeclaim/d-db-0"));
}

TEST_WITH(a_restart_that_releases_a_terminating_claim_loses_its_data, rollback_rig_setup,
    rollback_rig_teardown)
{
    rollback_rig_create_set(1, "");
    rollback_rig_mark();
    rollback_rig_patch("statefulsets/db", NEW_TEMPLATE);
    rollback_rig_settle();
    rollback_rig_delete("pvc/d-db-0");
    rollback_rig_settle();
    rollback_rig_ask(DB, 409);
    assert_true(rollback_rig_says("persistentvolumeclaim/d-db-0"));
}

TEST_WITH(
    a_confirmation_covers_only_the_claims_of_its_dry_run, rollback_rig_setup, rollback_rig_teardown)
{
    const char *volume;
    char confirmed[256];

    grow_set();
    scale(3);
    volume = rollback_rig_volume("d-db-2");
    rollback_rig_patch(volume, RETAIN);
    rollback_rig_ask(SHOP DRY, 200);
    (void)snprintf(confirmed, sizeof confirmed, SHOP ",\"deleteData\":true,\"plan\":\"%.*s\"",
        TEXT_OF(api_answer_text(&rollback_rig.answer, "plan")));
    rollback_rig_patch(volume, "{\"spec\":{\"persistentVolumeReclaimPolicy\":\"Delete\"}}");
    rollback_rig_ask(confirmed, 409);
    assert_true(rollback_rig_says("out of date"));
    rollback_rig_patch(volume, RETAIN);
    rollback_rig_ask(confirmed, 200);
}

TEST_WITH(a_retained_volume_needs_no_confirmation_but_is_guarded, rollback_rig_setup,
    rollback_rig_teardown)
{
    const char *volume, *version;

    grow_set();
    volume = rollback_rig_volume("d-db-1");
    rollback_rig_patch(volume, RETAIN);
    version = rollback_rig_field(volume, "metadata.resourceVersion");
    rollback_rig_ask(SHOP, 200);
    assert_string_equal(rollback_rig_listed("consequences"),
        "delete persistentvolumeclaim/d-db-1, deletePods statefulset/db");
    /* The entry expected that version, so a concurrent change of the policy would have failed it.
     */
    assert_string_not_equal(rollback_rig_field(volume, "metadata.resourceVersion"), version);
}

TEST_WITH(a_claim_that_appears_during_the_prediction_invalidates_it, rollback_rig_setup,
    rollback_rig_teardown)
{
    AUTO(rollback_simulation_destroy) struct rollback_simulation *simulation = NULL;
    AUTO(view_release) struct view *before = NULL;
    const struct operation deletion = {
        .kind = OPERATION_DELETE, .key = object_key_of("apps", "statefulsets", "shop", "db")};
    const char *volume;

    grow_set();
    volume = rollback_rig_volume("d-db-1");
    before = state_view(rollback_rig.api.state);
    assert_int_equal(rollback_simulation_create(before, &deletion, 1, 0, &simulation), ERR_OK);
    while (rollback_simulation_step(simulation)) {
    }
    for (int change = 0; change < 4; change++) {
        AUTO(view_release) struct view *latest = NULL;

        if (change == 0) {
            rollback_rig_patch("pvc/d-db-1", "{\"metadata\":{\"labels\":{\"a\":\"b\"}}}");
        } else if (change == 1) {
            rollback_rig_patch(volume, RETAIN);
        } else if (change == 2) {
            rollback_rig_patch(volume, "{\"spec\":{\"persistentVolumeReclaimPolicy\":\"Delete\"}}");
        } else {
            scale(3);
        }
        latest = state_view(rollback_rig.api.state);
        assert_int_equal(
            rollback_consequences_hold(rollback_simulation_outcome(simulation), latest),
            change % 2 == 0);
    }
}

TEST_WITH(a_new_claim_that_could_get_a_used_volume_needs_confirmation, rollback_rig_setup,
    rollback_rig_teardown)
{
    const char *volume;

    rollback_rig_create_set(2, WHEN_SCALED);
    rollback_rig_mark();
    volume = rollback_rig_volume("d-db-1");
    rollback_rig_patch(volume, RETAIN);
    scale(1);
    rollback_rig_patch(volume, "{\"spec\":{\"claimRef\":null}}");
    rollback_rig_settle();
    rollback_rig_ask(DB DRY, 200);
    assert_string_equal(
        rollback_rig_listed("consequences"), "reuseVolume persistentvolumeclaim/d-db-1");
    rollback_rig_ask(DB, 409);
    rollback_rig_ask(SHOP, 200); /* This one includes the claim, which names its volume. */
    assert_string_equal(rollback_rig_listed("consequences"), "");
}

TEST_WITH(restarts_and_collected_objects_are_listed, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create("deployments/web", WEB(ROLLBACK_RIG_POD));
    rollback_rig_mark();
    rollback_rig_patch("deployments/web", "{\"metadata\":{\"labels\":{\"a\":\"b\"}}}");
    rollback_rig_ask(SHOP DRY, 200);
    assert_string_equal(rollback_rig_listed("consequences"), "");
    rollback_rig_patch("deployments/web", NEW_TEMPLATE);
    rollback_rig_settle();
    rollback_rig_ask(SHOP DRY, 200);
    assert_string_equal(rollback_rig_listed("consequences"), "restartPods deployment/web");
    assert_int_equal(tree_int(tree_at(&rollback_rig.answer.doc, "consequences.0"), "pods"), 2);
    assert_int_equal(tree_int(&rollback_rig.answer.doc, "restarts"), 1);
}

TEST_WITH(an_ephemeral_volume_goes_with_its_pod_without_confirmation, rollback_rig_setup,
    rollback_rig_teardown)
{
    rollback_rig_mark();
    rollback_rig_create("pods/p",
        "spec: {containers: [{name: c, image: i}], volumes: [{name: v, ephemeral: "
        "{volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: "
        "{storage: 1Mi}}}}}}]}");
    rollback_rig_settle();
    assert_string_equal(rollback_rig_field("pvc/p-v", "status.phase"), "Bound");
    rollback_rig_ask(SHOP, 200);
    assert_string_equal(rollback_rig_listed("consequences"), "delete persistentvolumeclaim/p-v");
}

TEST_WITH(an_incomplete_prediction_assumes_that_claims_are_lost, rollback_rig_setup,
    rollback_rig_teardown)
{
    enum { PADDING = 200000 };
    static char spec[PADDING + 512];

    (void)snprintf(spec, sizeof spec,
        WEB("spec: {containers: [{name: c, image: i, args: ['%0*d']}]}"), PADDING, 0);
    rollback_rig_create_set(1, "");
    rollback_rig_settle();
    rollback_rig_create("deployments/web", spec);
    rollback_rig_patch("deployments/web", "{\"spec\":{\"replicas\":1000000}}");
    api_rig_keep_past(&rollback_rig.api, 0);
    rollback_rig_delete("deployments/web");
    rollback_rig_ask(SHOP DRY, 200);
    assert_true(tree_is_true(&rollback_rig.answer.doc, "incomplete"));
    assert_string_equal(
        rollback_rig_listed("consequences"), "deleteData persistentvolumeclaim/d-db-0");
    rollback_rig_ask(SHOP, 409);
}

TEST_WITH(consequences_name_only_what_the_user_may_get, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_add_tenant("{apiGroups: [apps], resources: [statefulsets], verbs: ['*']}");
    grow_set();
    rollback_rig_ask(DB DRY, 200);
    assert_string_equal(
        rollback_rig_listed("consequences"), "deletePods statefulset/db, deleteData /");
    assert_false(rollback_rig_says("d-db-1") || rollback_rig_says("pvc-"));
    rollback_rig_ask(DB, 409);
    assert_false(rollback_rig_says("d-db-1") || rollback_rig_says("pvc-"));
}
