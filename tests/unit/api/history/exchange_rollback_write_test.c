/* SPDX-License-Identifier: Apache-2.0 */
#include "base/auto.h"
#include "base/text.h"
#include "state/level.h"
#include "state/mirror.h"
#include "support/fake_webhook.h"
#include "support/operations.h"
#include "support/rollback_rig.h"
#include "unit/unit.h"

#define TEXT(...) ((const char *)text_format(&rollback_rig.arena, __VA_ARGS__).base)
#define SHOP ROLLBACK_RIG_SHOP
#define OBJECT(type, name) "{\"type\":\"" type "\",\"namespace\":\"shop\",\"name\":\"" name "\"}"
#define SEQUENCE "\"sequence\":true,\"replace\":true"
#define NEW_CONFIG_MAPS                                                                            \
    "[{apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [configmaps]}]"

/* The ConfigMap "a" was deleted after the target, and "b" still exists. */
static int setup(void **cmocka_state)
{
    (void)rollback_rig_setup(cmocka_state);
    api_rig_put_level(&rollback_rig.api, LEVEL_CLUSTER, "test", LEVEL_NEWEST);
    rollback_rig_create("configmaps/a", "");
    rollback_rig_create("configmaps/b", "");
    api_rig_keep_past(&rollback_rig.api, 0);
    rollback_rig_delete("configmaps/a");
    return 0;
}

static bool exists(const char *object)
{
    return strcmp(rollback_rig_field(object, "metadata.name"), "absent") != 0;
}

static void deny_config_maps(void)
{
    rollback_rig_create("validatingadmissionpolicies/never",
        "spec: {matchConstraints: {resourceRules: " NEW_CONFIG_MAPS
        "}, validations: [{expression: 'false'}]}");
    rollback_rig_create("validatingadmissionpolicybindings/never",
        "spec: {policyName: never, validationActions: [Deny]}");
}

static void become_mirror(void)
{
    static const uint8_t salt[16];
    AUTO(buffer_deinit) struct buffer body = {.size_max = 1024};
    struct operation operation = operation_put("", ANY_REVISION, bytes_of_string("\x80"));

    operation.key = object_key_of(MIRROR_GROUP, MIRROR_RESOURCE, "", MIRROR_NAME);
    assert_int_equal(buffer_append(&body, salt, sizeof salt), ERR_OK);
    assert_int_equal(command_encode(&operation, 1, &body), ERR_OK);
    api_rig_apply(&rollback_rig.api, buffer_bytes(&body));
}

TEST_WITH(a_refused_entry_is_not_retried, setup, rollback_rig_teardown)
{
    rollback_rig.api.propose_refusal = ERR_CONFLICT;
    rollback_rig_ask(SHOP, 409);
    assert_false(rollback_rig_says("every attempt"));
    rollback_rig.api.propose_refusal = ERR_TOO_BIG;
    rollback_rig_ask(SHOP, 413);
    assert_true(rollback_rig_says("one log entry holds"));
}

TEST_WITH(an_unknown_object_is_refused, setup, rollback_rig_teardown)
{
    rollback_rig_ask("\"objects\":[" OBJECT("cm", "a") "," OBJECT("cm", "x") "]", 404);
    assert_true(rollback_rig_says("did not exist at that revision"));
    assert_false(exists("configmaps/a"));
}

static bool finds_breakage(const char *members)
{
    rollback_rig_ask(members, 200);
    return rollback_rig_says("\"breakage\":[{");
}

TEST_WITH(only_a_valid_plan_is_checked_for_breakage, setup, rollback_rig_teardown)
{
    rollback_rig_create("pods/p",
        "spec: {containers: [{name: c, image: i, envFrom: [{configMapRef: {name: c}}]}]}");
    rollback_rig_mark();
    rollback_rig_create("configmaps/c", "");
    assert_true(finds_breakage(SHOP ",\"dryRun\":true"));
    assert_true(finds_breakage(SHOP));
    assert_true(rollback_rig_says("\"when\":\"restart\"")); /* That is no reason to refuse it. */
    rollback_rig_create("configmaps/c", "");
    rollback_rig_patch("configmaps/b", "{\"immutable\":true}");
    assert_false(finds_breakage(SHOP ",\"dryRun\":true"));
    assert_true(finds_breakage(SEQUENCE ",\"dryRun\":true"));
}

TEST_WITH(a_sequence_of_one_entry_is_applied_at_once, setup, rollback_rig_teardown)
{
    rollback_rig_ask(SEQUENCE, 200);
    assert_true(exists("configmaps/a"));
}

TEST_WITH(a_replacement_without_a_sequence_only_deletes, setup, rollback_rig_teardown)
{
    rollback_rig_patch("configmaps/b", "{\"immutable\":true}");
    rollback_rig_ask("\"replace\":true", 200);
    assert_false(exists("configmaps/b"));
}

static const char *next_request(void)
{
    return TEXT("\"replace\":true,\"ifTooLarge\":\"continue\",\"progress\":\"%.*s\"",
        TEXT_OF(api_answer_text(&rollback_rig.answer, "next.progress")));
}

TEST_WITH(a_sequence_is_previewed_and_then_committed_entry_by_entry, setup, rollback_rig_teardown)
{
    const char *next;

    deny_config_maps();
    rollback_rig_ask(SEQUENCE, 200);
    next = next_request();
    assert_true(exists("validatingadmissionpolicies/never"));
    rollback_rig_ask(next, 200);
    next = next_request();
    assert_false(exists("validatingadmissionpolicies/never") || exists("configmaps/a"));
    rollback_rig_ask(next, 200);
    assert_true(exists("configmaps/a"));
}

TEST_WITH(a_sequence_stops_if_its_objects_have_changed, setup, rollback_rig_teardown)
{
    const char *next;

    rollback_rig_patch("configmaps/b", "{\"immutable\":true}");
    rollback_rig_ask(SEQUENCE, 200);
    next = next_request();
    rollback_rig_create("configmaps/a", "data: {k: other}");
    rollback_rig_ask(next, 409);
    assert_true(exists("configmaps/b"));
}

TEST_WITH(a_sequence_may_delete_a_named_object_early, setup, rollback_rig_teardown)
{
    rollback_rig_patch("configmaps/b", "{\"immutable\":true}");
    rollback_rig_create("configmaps/c", "");
    rollback_rig_ask(SEQUENCE ",\"objects\":[" OBJECT("cm", "b") "," OBJECT("cm", "c") "]", 200);
    assert_string_equal(rollback_rig_listed("changes"),
        "replace configmap/b, delete configmap/c, undelete configmap/b");
}

TEST_WITH(a_mirror_only_plans, setup, rollback_rig_teardown)
{
    become_mirror();
    rollback_rig_ask(SHOP, 200);
    assert_string_equal(rollback_rig_listed("changes"), "undelete configmap/a");
    assert_false(exists("configmaps/a"));
}

TEST_WITH(an_unacceptable_media_type_changes_nothing, setup, rollback_rig_teardown)
{
    AUTO(api_answer_deinit) struct api_answer answer = {0};

    api_rig_request(&rollback_rig.api, "POST", "/record/rollback", "Accept: image/png\r\n",
        text_format(&rollback_rig.arena, "{\"to\":%llu}",
            (unsigned long long)view_stat(rollback_rig.api.past)->revision),
        &answer);
    assert_int_equal(answer.code, 406);
    assert_false(exists("configmaps/a"));
}

TEST_WITH(a_retained_volume_keeps_its_claim_reference, setup, rollback_rig_teardown)
{
    const char *volume;

    rollback_rig_create_set(1, "persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete},");
    rollback_rig_settle();
    volume = rollback_rig_volume("d-db-0");
    rollback_rig_patch(volume, "{\"spec\":{\"persistentVolumeReclaimPolicy\":\"Retain\"}}");
    rollback_rig_ask(SHOP, 200);
    assert_true(rollback_rig_says("is retained"));
    assert_string_equal(rollback_rig_field(volume, "spec.claimRef.name"), "d-db-0");
}

TEST_WITH(a_restored_quota_applies_to_the_same_entry, setup, rollback_rig_teardown)
{
    rollback_rig_create("resourcequotas/q", "spec: {hard: {configmaps: '9'}}");
    rollback_rig_mark();
    rollback_rig_delete("configmaps/b");
    rollback_rig_patch("resourcequotas/q", "{\"spec\":{\"hard\":{\"configmaps\":\"0\"}}}");
    rollback_rig_ask("\"objects\":[" OBJECT("cm", "b") "]", 403);
    rollback_rig_ask(SHOP, 200);
}

TEST_WITH(a_role_returns_only_for_a_user_who_has_its_permissions, setup, rollback_rig_teardown)
{
    static const char role[] = "\"objects\":[" OBJECT("role", "r") "]";

    rollback_rig_create(
        "roles/r", "rules: [{apiGroups: [''], resources: [secrets], verbs: [get]}]");
    rollback_rig_add_tenant("{apiGroups: [rbac.authorization.k8s.io], resources: [roles], verbs: "
                            "[get, list, create, update, delete]}");
    api_rig_keep_past(&rollback_rig.api, 0);
    rollback_rig_patch("roles/r", "{\"rules\":null}");
    rollback_rig_ask(role, 403);
    rollback_rig_delete("roles/r");
    rollback_rig_ask(role, 403);
    assert_true(rollback_rig_says("not currently held"));
    assert_false(exists("roles/r"));
    api_rig_keep_past(&rollback_rig.api, 0);
    rollback_rig_create(
        "roles/r", "rules: [{apiGroups: [''], resources: [secrets], verbs: [get]}]");
    rollback_rig_ask(role, 200);
}

TEST_WITH(a_webhook_is_awaited_for_an_early_step, setup, rollback_rig_teardown)
{
    struct fake_webhook server;

    fake_webhook_init(&server, rollback_rig.api.sim);
    rollback_rig_create("secrets/new", "");
    rollback_rig_create("validatingwebhookconfigurations/w",
        "webhooks: [{name: w.example.com, sideEffects: None, admissionReviewVersions: [v1], "
        "clientConfig: {url: 'https://webhook:8443/'}, rules: " NEW_CONFIG_MAPS "}]");
    server.response = "\"allowed\":false,\"status\":{\"code\":403}";
    rollback_rig_ask(SHOP, 403);
    assert_true(exists("secrets/new"));
    server.response = "\"allowed\":true";
    rollback_rig_ask(SHOP, 200);
    assert_true(exists("configmaps/a"));
    fake_webhook_deinit(&server);
}

TEST_WITH(the_service_that_gives_up_a_port_is_deleted, setup, rollback_rig_teardown)
{
    static const char spec[] = "spec: {type: NodePort, ports: [{port: 80, nodePort: 30001}]}";

    rollback_rig_create("services/old", spec);
    api_rig_keep_past(&rollback_rig.api, 0);
    rollback_rig_delete("services/old");
    rollback_rig_create("services/new", spec);
    rollback_rig_create("secrets/new", "");
    rollback_rig_ask(SHOP, 200);
    assert_true(exists("services/old"));
    assert_false(exists("services/new") || exists("secrets/new"));
}

TEST_WITH(a_dry_run_predicts_later_entries_unless_a_step_is_refused, setup, rollback_rig_teardown)
{
    rollback_rig_create("secrets/s", "metadata: {name: s, finalizers: [example.com/hold]}");
    api_rig_keep_past(&rollback_rig.api, 0);
    rollback_rig_patch("configmaps/b", "{\"immutable\":true}");
    rollback_rig_ask(SEQUENCE ",\"dryRun\":true", 200);
    assert_string_equal(
        rollback_rig_listed("changes"), "replace configmap/b, undelete configmap/b");
    rollback_rig_delete("secrets/s");
    rollback_rig_ask(SEQUENCE ",\"dryRun\":true", 200);
    assert_string_equal(rollback_rig_listed("changes"), "replace configmap/b, refuse secret/s");
}

TEST_WITH(a_mirror_does_not_postpone_a_denied_step, setup, rollback_rig_teardown)
{
    deny_config_maps();
    rollback_rig_ask("\"ifTooLarge\":\"preview\"", 200);
    become_mirror();
    rollback_rig_ask("\"ifTooLarge\":\"preview\"", 422);
}

TEST_WITH(a_mirror_does_not_count_on_a_restored_quota, setup, rollback_rig_teardown)
{
    rollback_rig_create("resourcequotas/q", "spec: {hard: {configmaps: '9'}}");
    rollback_rig_mark();
    rollback_rig_delete("configmaps/b");
    rollback_rig_patch("resourcequotas/q", "{\"spec\":{\"hard\":{\"configmaps\":\"0\"}}}");
    become_mirror();
    rollback_rig_ask(SHOP, 403);
}

TEST_WITH(a_step_that_a_quota_refuses_is_not_postponed, setup, rollback_rig_teardown)
{
    rollback_rig_create("secrets/s", "");
    rollback_rig_create("resourcequotas/q", "spec: {hard: {secrets: '0'}}");
    rollback_rig_mark();
    rollback_rig_delete("secrets/s");
    deny_config_maps();
    rollback_rig_ask("\"ifTooLarge\":\"preview\"", 403);
    assert_true(rollback_rig_says("quota"));
}
