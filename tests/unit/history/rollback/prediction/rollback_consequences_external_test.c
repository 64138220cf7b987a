/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "state/level.h"
#include "support/rollback_rig.h"
#include "unit/unit.h"

#define TEXT(...) ((const char *)text_format(&rollback_rig.arena, __VA_ARGS__).base)
#define PREVIEW ROLLBACK_RIG_SHOP ",\"dryRun\":true"

static void apply_widget(const char *query, const char *content)
{
    api_answer_deinit(&rollback_rig.answer);
    api_rig_request(&rollback_rig.api, "PATCH",
        TEXT("/apis/example.com/v1/namespaces/shop/widgets/pg%s", query),
        "Content-Type: application/apply-patch+yaml\r\n",
        bytes_of_string(
            TEXT("apiVersion: example.com/v1\nkind: Widget\nmetadata: {name: pg}\n%s", content)),
        &rollback_rig.answer);
    assert_in_range(rollback_rig.answer.code, 200, 201);
}

/* Returns a patch that makes the new widget an object's controller. */
static const char *create_widget(void)
{
    api_rig_put_level(&rollback_rig.api, LEVEL_CLUSTER, "test", LEVEL_NEWEST);
    rollback_rig_create("crd/widgets.example.com",
        "spec: {group: example.com, scope: Namespaced, names: {plural: widgets, kind: Widget}, "
        "versions: [{name: v1, served: true, storage: true, subresources: {status: {}}, schema: "
        "{openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}");
    apply_widget("?fieldManager=kubectl", "spec: {instances: 2}");
    return TEXT("{\"metadata\":{\"ownerReferences\":[{\"apiVersion\":\"example.com/"
                "v1\",\"kind\":\"Widget\",\"name\":\"pg\",\"controller\":true,\"uid\":\"%.*s\"}]}}",
        TEXT_OF(api_answer_text(&rollback_rig.answer, "metadata.uid")));
}

TEST_WITH(an_operator_and_its_claims_are_named, rollback_rig_setup, rollback_rig_teardown)
{
    const char *owner = create_widget();

    rollback_rig_mark();
    apply_widget("?fieldManager=kubectl", "spec: {instances: 3}");
    rollback_rig_ask(PREVIEW, 200);
    assert_string_equal(rollback_rig_listed("consequences"), "");

    apply_widget("/status?fieldManager=kubectl-cnpg", "status: {primary: 2}");
    apply_widget("/status?fieldManager=pg-operator", "status: {ready: 3}");
    rollback_rig_create_set(1, "");
    rollback_rig_patch("statefulsets/db", owner);
    rollback_rig_settle();
    rollback_rig_ask(PREVIEW, 200);
    assert_non_null(strstr(rollback_rig_listed("consequences"),
        "unknown widget/pg, unknown persistentvolumeclaim/d-db-0"));
    assert_true(rollback_rig_says("field manager pg-operator"));
}

TEST_WITH(a_newer_claim_that_stays_in_the_trash_is_named, rollback_rig_setup, rollback_rig_teardown)
{
    const char *owner = create_widget();

    rollback_rig_create_set(1, "");
    rollback_rig_settle();
    rollback_rig_patch("pvc/d-db-0", owner);
    rollback_rig_mark();
    rollback_rig_patch("statefulsets/db", "{\"spec\":{\"replicas\":2}}");
    rollback_rig_settle();
    rollback_rig_delete("namespaces/shop");
    rollback_rig_settle();
    rollback_rig_ask(PREVIEW, 200);
    assert_string_equal(
        rollback_rig_listed("consequences"), "warning persistentvolumeclaim/d-db-1");
}

TEST_WITH(newer_claims_return_with_their_owner, rollback_rig_setup, rollback_rig_teardown)
{
    const char *owner = create_widget(), *volumes[4];

    rollback_rig_create_set(1, "");
    rollback_rig_settle();
    rollback_rig_patch("pvc/d-db-0", owner);
    rollback_rig_mark();
    rollback_rig_patch("statefulsets/db", "{\"spec\":{\"replicas\":4}}");
    rollback_rig_settle();
    for (int i = 0; i < 4; i++) {
        rollback_rig_patch(TEXT("pvc/d-db-%d", i), owner);
        volumes[i] = rollback_rig_volume(TEXT("d-db-%d", i));
    }
    rollback_rig_patch(volumes[2], "{\"spec\":{\"persistentVolumeReclaimPolicy\":\"Retain\"}}");
    /* The operator has retired the last instance. */
    rollback_rig_patch("statefulsets/db", "{\"spec\":{\"replicas\":3}}");
    rollback_rig_delete("pvc/d-db-3");
    rollback_rig_settle();
    apply_widget("/status?fieldManager=pg-operator", "status: {primary: 1}");
    rollback_rig_delete("namespaces/shop");
    rollback_rig_settle();

    rollback_rig_ask(ROLLBACK_RIG_SHOP, 200);
    assert_string_equal(
        rollback_rig_listed("consequences"), "warning persistentvolumeclaim/d-db-3");
    rollback_rig_settle();
    for (int i = 0; i < 3; i++) {
        assert_string_equal(rollback_rig_field(TEXT("pvc/d-db-%d", i), "status.phase"), "Bound");
        assert_string_equal(rollback_rig_volume(TEXT("d-db-%d", i)), volumes[i]);
    }
    assert_string_equal(rollback_rig_field("pvc/d-db-3", "metadata.name"), "absent");
    rollback_rig_ask(PREVIEW, 200);
    assert_string_equal(rollback_rig_listed("changes"), "");
}

#define RECORD "sh.helm.release.v1.web.v2"

TEST_WITH(a_target_inside_a_helm_upgrade_offers_the_revision_before, rollback_rig_setup,
    rollback_rig_teardown)
{
    const char *before;

    rollback_rig_create("configmaps/settings", "");
    before = rollback_rig_field("configmaps/settings", "metadata.resourceVersion");
    rollback_rig_create("secrets/" RECORD,
        "metadata: {name: " RECORD ", labels: {owner: helm, name: web, version: '2', "
        "status: pending-upgrade}}");
    rollback_rig_mark();
    rollback_rig_patch("secrets/" RECORD, "{\"metadata\":{\"labels\":{\"status\":\"deployed\"}}}");
    rollback_rig_ask(PREVIEW, 200);
    assert_string_equal(rollback_rig_listed("consequences"), "warning secret/" RECORD);
    assert_true(rollback_rig_says(TEXT("--to %s\"", before)));
}
