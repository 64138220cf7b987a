/* SPDX-License-Identifier: Apache-2.0 */
/* A rollback that a webhook refuses goes on only if it repairs that webhook first. */
#include "support/fake_webhook.h"
#include "unit/api/access_rig.h"

#define SEQUENCE "\"sequence\":true,\"dryRun\":true"
#define URL "url: 'https://webhook:8443/'"
#define SERVICE(namespace) "service: {namespace: " namespace ", name: hook}"
#define LABEL "{\"metadata\":{\"labels\":{\"a\":\"b\"}}}"
#define DEPLOYMENT                                                                                 \
    "spec: {replicas: 0, selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: "      \
    "b}}, " ROLLBACK_RIG_POD "}}"

static struct fake_webhook server;

static int setup(void **cmocka_state)
{
    (void)access_setup(cmocka_state);
    fake_webhook_init(&server, rollback_rig.api.sim);
    server.response = "\"allowed\":false,\"status\":{\"code\":404}";
    rollback_rig_create("configmaps/a", "");
    rollback_rig_create("configmaps/b", "");
    rollback_rig_create("services/hook", "spec: {ports: [{port: 443}]}");
    rollback_rig_create("deployments/hook", DEPLOYMENT);
    return 0;
}

static int teardown(void **cmocka_state)
{
    fake_webhook_deinit(&server);
    return access_teardown(cmocka_state);
}

static void add_webhook(
    const char *name, const char *client, const char *resources, const char *policy)
{
    rollback_rig_create(FORMAT("validatingwebhookconfigurations/%s", name),
        FORMAT("webhooks: [{name: %s.example.com, clientConfig: {%s}, sideEffects: None, "
               "admissionReviewVersions: [v1], failurePolicy: %s, rules: [{operations: [CREATE], "
               "apiGroups: [''], apiVersions: [v1], resources: [%s]}]}]",
            name, client, policy, resources));
}

static void delete_maps(void)
{
    rollback_rig_mark();
    rollback_rig_delete("configmaps/a");
    rollback_rig_delete("configmaps/b");
}

TEST_WITH(only_the_webhook_that_refuses_counts_as_repaired, setup, teardown)
{
    add_webhook("a", SERVICE("default"), "configmaps", "Ignore");
    add_webhook("z", SERVICE("default"), "configmaps", "Ignore");
    delete_maps();
    add_webhook("b", URL, "configmaps", "Fail");
    rollback_rig_ask(SEQUENCE, 200);
    assert_says("\"entries\":2", true);
    assert_says("the answer of webhook", false);
    rollback_rig_ask(SEQUENCE "," ROLLBACK_RIG_SHOP, 404);
    assert_says("reckon admission suspend", true);
    assert_says("would be refused", false);
}

TEST_WITH(a_webhook_from_the_past_is_not_called_in_a_prediction, setup, teardown)
{
    const char *first;

    add_webhook("old", URL, "configmaps", "Fail");
    delete_maps();
    rollback_rig_delete("validatingwebhookconfigurations/old");
    add_webhook("new", SERVICE("default"), "configmaps", "Fail");
    rollback_rig_ask(SEQUENCE, 200);
    assert_int_equal(server.requests, 0);
    first = strstr(
        FORMAT("%.*s", TEXT_OF(buffer_bytes(&rollback_rig.answer.text))), "the answer of webhook");
    assert_true(first != NULL && strstr(first + 1, "the answer of webhook") == NULL);
}

TEST_WITH(the_server_of_a_failed_webhook_is_restored_first, setup, teardown)
{
    add_webhook("w", SERVICE("shop"), "configmaps", "Fail");
    delete_maps();
    rollback_rig_ask(SEQUENCE, 500);
    rollback_rig_patch("deployments/hook", LABEL);
    rollback_rig_ask(SEQUENCE, 200);
    assert_says("the answer of webhook", true);
    rollback_rig_patch("deployments/hook", "{\"metadata\":{\"labels\":null}}");
    rollback_rig_delete("services/hook");
    rollback_rig_ask(SEQUENCE, 200);
    assert_says("\"entries\":2", true);
}

TEST_WITH(a_workload_in_another_namespace_repairs_nothing, setup, teardown)
{
    add_webhook("w", SERVICE("default"), "configmaps", "Fail");
    delete_maps();
    rollback_rig_patch("deployments/hook", LABEL);
    rollback_rig_ask("\"ifTooLarge\":\"split\"", 500);
}

TEST_WITH(a_webhook_that_blocks_its_own_server_stops_the_rollback, setup, teardown)
{
    add_webhook("w", SERVICE("shop"), "services", "Fail");
    rollback_rig_mark();
    rollback_rig_delete("services/hook");
    rollback_rig_patch("deployments/hook", LABEL);
    rollback_rig_ask("\"ifTooLarge\":\"split\"", 500);
}

TEST_WITH(a_policy_with_a_similar_name_repairs_nothing, setup, teardown)
{
    static const char policy[] =
        "spec: {matchConstraints: {resourceRules: [{apiGroups: [''], apiVersions: [v1], "
        "operations: [CREATE], resources: [configmaps]}]}, validations: [{expression: 'false'}]}";

    rollback_rig_create("validatingadmissionpolicies/never", policy);
    rollback_rig_create("validatingadmissionpolicybindings/never",
        "spec: {policyName: never, validationActions: [Deny]}");
    delete_maps();
    rollback_rig_create("validatingadmissionpolicies/nev", policy);
    rollback_rig_create("validatingadmissionpolicies/other", policy);
    rollback_rig_ask("\"ifTooLarge\":\"split\"", 422);
}

TEST_WITH(a_built_in_refusal_advises_leaving_the_object_out, setup, teardown)
{
    rollback_rig_create("limitranges/small", "spec: {limits: [{type: Pod, max: {cpu: '1'}}]}");
    rollback_rig_create(
        "pods/p", "spec: {containers: [{name: c, image: i, resources: {limits: {cpu: '1'}}}]}");
    rollback_rig_patch("limitranges/small",
        "{\"spec\":{\"limits\":[{\"type\":\"Pod\",\"max\":{\"cpu\":\"1m\"}}]}}");
    rollback_rig_mark();
    rollback_rig_delete("pods/p");
    rollback_rig_settle();
    rollback_rig_ask(ROLLBACK_RIG_SHOP, 403);
    assert_says("; leave out pod/p", true);
}
