/* SPDX-License-Identifier: Apache-2.0 */
/* A change is named if a check of the failing step fails with it, and passes without it. */
#include "history/incidents/symptoms/incidents_paths.h"

#include "schema/field/field.h"
#include "unit/history/incidents/list_rig.h"

TEST_WITH(the_change_that_broke_a_path_is_its_cause, setup, teardown)
{
    const struct doc *item = expect("", put_service(&db, 9999));

    expect_text(item, "cause.evidence", "evaluated");
    expect_text(item, "cause.field", "targetPort");
    expect_text(
        item, "confidence", "likely"); /* A pod may serve a port that it does not declare. */
}

/* The incident in the status of shop/web. */
static const struct doc *find_failure(void)
{
    FOR_EACH (item, list_incidents("shop", false)) {
        if (text_is(tree_text(item, "symptom"), "Unavailable")) {
            return item;
        }
    }
    fail_msg("shop/web is not unavailable");
    return NULL;
}

TEST_WITH(it_explains_a_caller_that_fails_soon, setup, teardown)
{
    const uint64_t change = put_service(&db, 9999);

    set_ready(&web, false);
    assert_int_equal(tree_int(tree_at(find_failure(), "cause.who"), "revision"), change);
}

TEST_WITH(it_is_only_listed_for_a_caller_that_has_worked_without_the_path, setup, teardown)
{
    const uint64_t change = put_service(&db, 9999);

    wait_s(3600);
    set_ready(&web, false);
    (void)expect_row(find_failure(), 0, change);
}

#define WAITING                                                                                    \
    "phase: Pending, containerStatuses: [{name: main, state: {waiting: {reason: "                  \
    "CreateContainerConfigError}}}]"

TEST_WITH(a_deleted_config_map_explains_a_pod_that_waits_but_no_crash, setup, teardown)
{
    const uint64_t change = put(KIND_CONFIG_MAP, "data", "settings", NULL);

    set_ready(&db, false);
    (void)expect_marked(expect("data", 0), change);
    set_ready(&db, true);
    wait_s(600);
    db.pod++;
    put_pod(&db, WAITING);
    expect_text(expect("data", change), "explanation", "configmap/settings does not exist");
}

static void refuse_pods(const char *message)
{
    (void)put_deployment(&web, FORMAT("conditions: [{type: ReplicaFailure, status: 'True', reason: "
                                      "FailedCreate, message: '%s'}]",
                                   message));
}

static uint64_t put_quota(int pods, int secrets, int used)
{
    return put(KIND_RESOURCE_QUOTA, "shop", "limits",
        FORMAT("{spec: {hard: &hard {pods: '%d', secrets: '%d'}}, status: {hard: *hard, used: "
               "{pods: '%d', secrets: '0'}}}",
            pods, secrets, used));
}

TEST_WITH(the_edit_of_a_quota_that_refuses_the_pod_is_named, setup, teardown)
{
    uint64_t change;

    (void)put(KIND_SERVICE_ACCOUNT, "shop", "app", "{}");
    (void)put_quota(9, 9, 2);
    change = put_quota(2, 9, 2);
    (void)put_quota(2, 8, 2);
    refuse_pods("exceeded quota: limits");
    expect_text(expect("shop", change), "cause.evidence", "evaluated");
}

TEST_WITH(another_edit_is_not_if_the_quota_fills_up_later, setup, teardown)
{
    uint64_t change;

    (void)put(KIND_SERVICE_ACCOUNT, "shop", "app", "{}");
    (void)put_quota(3, 9, 1);
    run(&web, web.container);
    change = put_quota(3, 8, 1);
    (void)put_quota(3, 8, 3);
    refuse_pods("exceeded quota: limits");
    (void)expect_row(expect("shop", 0), 0, change);
}

TEST_WITH(the_deletion_of_a_webhook_s_service_is_named_but_not_its_verdict, setup, teardown)
{
    uint64_t change;

    (void)put(KIND_SERVICE_ACCOUNT, "shop", "app", "{}");
    (void)put(KIND_VALIDATING_WEBHOOK_CONFIGURATION, "", "pods",
        "webhooks: [{name: pods.example.org, rules: [{operations: [CREATE]}], clientConfig: "
        "{service: {namespace: data, name: db, port: 80}}}]");
    run(&web, "args: [serve]");
    change = deploy(&web, "args: [new]");
    refuse_pods("admission webhook \"pods.example.org\" denied the request");
    (void)expect_row(expect("shop", 0), 0, change);
    run(&web, web.container);
    change = put(KIND_SERVICE, "data", "db", NULL);
    refuse_pods("failed calling webhook \"pods.example.org\": service not found");
    expect_text(expect("shop", change), "calls.0.via", "webhook");
}

static uint64_t put_role(const char *resources)
{
    return put(KIND_ROLE, "shop", "reader",
        FORMAT("rules: [{apiGroups: [''], verbs: [list], resources: [%s]}]", resources));
}

static void deny(const char *resource)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = 4096};
    const char *user = past.user;

    assert_int_equal(buffer_append(&body, "0123456789abcdef\x90", ENTRY_SALT_SIZE + 1), ERR_OK);
    assert_int_equal(
        doc_msgpack_encode(
            yaml_doc("{refused: 403, verb: list, resource: %s, namespace: shop}", resource),
            DOC_WALK_CANONICAL, &body),
        ERR_OK);
    past.user = "system:serviceaccount:shop:app";
    (void)!history_rig_write_body(&past, COMMAND_ACCESS, buffer_bytes(&body));
    past.user = user;
}

TEST_WITH(a_lost_permission_is_named_only_with_a_denied_request, setup, teardown)
{
    uint64_t change;

    (void)put_role("pods, services");
    (void)put(KIND_ROLE_BINDING, "shop", "reader",
        "{roleRef: {kind: Role, name: reader}, subjects: [{kind: ServiceAccount, name: app, "
        "namespace: shop}]}");
    change = put_role("pods");
    deny("secrets");
    set_ready(&web, false);
    (void)expect_row(expect("shop", 0), 0, change);
    set_ready(&web, true);
    wait_s(600);
    deny("services");
    set_ready(&web, false);
    expect_text(expect("shop", change), "explanation", "request to list services is denied");
}
