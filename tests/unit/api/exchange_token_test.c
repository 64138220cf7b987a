/* SPDX-License-Identifier: Apache-2.0 */
#include "support/identity_rig.h"
#include "unit/unit.h"

#define TOKEN ONE "serviceaccounts/bot/token"
#define BOUND(kind, name) "boundObjectRef: {apiVersion: v1, kind: " kind ", name: " name "}"

static void add_pod(const char *name, const char *node, const char *spec)
{
    rig_create(
        ONE "pods", PRINTED("{metadata: {name: %s}, spec: {nodeName: %s, serviceAccountName: "
                            "bot, containers: [{name: c, image: i}], %s}}",
                        name, node, spec));
}

/* The nodes n1 and n2 run the pods p1 and p2, both with the ServiceAccount bot. */
static int setup(void **cmocka_state)
{
    rig_setup(cmocka_state);
    rig_create("/api/v1/nodes", "{metadata: {name: n1}}");
    rig_create("/api/v1/nodes", "{metadata: {name: n2}}");
    rig_create(ONE "serviceaccounts", "{metadata: {name: bot}}");
    add_pod("p1", "n1", "");
    add_pod("p2", "n2", "");
    return 0;
}

static const struct doc *request(unsigned code, const char *headers, const char *spec)
{
    return rig_post(code, TOKEN, headers, PRINTED("{spec: {%s}}", spec));
}

/* A reference with the pod's UID, as a node must send it. */
static const char *bound_pod(const char *name)
{
    const struct doc *pod = kubelet_rig_ask(&rig, 200, "GET", PRINTED(ONE "pods/%s", name), "", "");

    return PRINTED(BOUND("Pod", "%s, uid: %s"), name, case_field(pod, "metadata.uid"));
}

static int64_t lifetime(const char *bound)
{
    const struct doc claims = rig_claims(case_field(
        request(201, "", PRINTED("expirationSeconds: 3607, %s", bound)), "status.token"));

    return tree_int(&claims, "exp") - tree_int(&claims, "iat");
}

/* The node authorizer allows all four requests, because each node has a pod with the account. */
TEST_WITH(a_node_gets_no_token_for_a_pod_of_another_node, setup, rig_teardown)
{
    request(201, AS_NODE("n1"), bound_pod("p1"));
    request(201, AS_NODE("n2"), bound_pod("p2"));
    request(403, AS_NODE("n2"), bound_pod("p1"));
    yaml_doc_assert_text(case_field(request(403, AS_NODE("n1"), bound_pod("p2")), "message"),
        "not bound to a pod on it");
}

TEST_WITH(a_node_must_name_the_uid_of_the_pod, setup, rig_teardown)
{
    yaml_doc_assert_text(
        case_field(request(403, AS_NODE("n1"), BOUND("Pod", "p1")), "message"), "without a uid");
}

TEST_WITH(a_node_gets_only_tokens_that_are_bound_to_a_pod, setup, rig_teardown)
{
    request(403, AS_NODE("n1"), "");
    request(403, AS_NODE("n1"), BOUND("Node", "n1"));
    /* rig_store() gives both objects the same UID, so only their kind differs. */
    rig_store(object_key_of("", "nodes", "", "twin"), "{}");
    rig_store(object_key_of("", "pods", "one", "twin"),
        "{spec: {nodeName: n1, serviceAccountName: bot, volumes: [{name: v, projected: {sources: "
        "[{serviceAccountToken: {path: t}}]}}]}}");
    request(201, AS_NODE("n1"), bound_pod("twin"));
    request(403, AS_NODE("n1"), BOUND("Node", "twin"));
}

TEST_WITH(a_node_gets_only_the_audiences_of_volumes_and_their_drivers, setup, rig_teardown)
{
    rig_create("/apis/storage.k8s.io/v1/csidrivers",
        "{metadata: {name: d}, spec: {tokenRequests: [{audience: csi}]}}");
    add_pod("p3", "n1",
        "automountServiceAccountToken: false, volumes: [{name: a, csi: {driver: d}}, {name: b, "
        "projected: {sources: [{configMap: {name: m}}, {serviceAccountToken: {path: t, audience: "
        "vault}}]}}]");
    request(201, AS_NODE("n1"), PRINTED("%s, audiences: [vault]", bound_pod("p3")));
    request(201, AS_NODE("n1"), PRINTED("%s, audiences: [csi]", bound_pod("p3")));
    request(403, AS_NODE("n1"), PRINTED("%s, audiences: [other]", bound_pod("p3")));
    request(403, AS_NODE("n1"), bound_pod("p3"));
}

TEST_WITH(a_token_names_the_pod_of_its_account_and_the_node, setup, rig_teardown)
{
    const struct doc *response = request(201, "", BOUND("Pod", "p1"));
    const struct doc claims = rig_claims(case_field(response, "status.token"));

    assert_string_equal(case_field(response, "spec.boundObjectRef.name"), "p1");
    assert_string_equal(
        case_field(doc_get(&claims, bytes_of_string("kubernetes.io")), "node.name"), "n1");
    rig_create(ONE "serviceaccounts", "{metadata: {name: other}}");
    rig_post(400, ONE "serviceaccounts/other/token", "", "{spec: {" BOUND("Pod", "p1") "}}");
    request(409, "", BOUND("Pod", "p1, uid: former"));
    request(400, "", BOUND("Service", "p1"));
    request(400, "", "boundObjectRef: {apiVersion: v2, kind: Pod, name: p1}");
}

TEST_WITH(only_tokens_of_pods_are_extended_and_only_if_enabled, setup, rig_teardown)
{
    assert_int_equal(lifetime(BOUND("Pod", "p1")), 365 * 24 * 3600);
    assert_int_equal(lifetime(BOUND("Node", "n1")), 3607);
    front_set_access(rig.api.front, &(struct exchange_access_settings){.has_short_tokens = true});
    assert_int_equal(lifetime(BOUND("Pod", "p1")), 3607);
}

TEST_WITH(a_malformed_request_gets_no_token, setup, rig_teardown)
{
    rig_post(201, TOKEN, "", "{metadata: {name: bot}}");
    rig_post(400, TOKEN, "", "{metadata: {name: other}}");
    rig_post(422, TOKEN "?dryRun=Some", "", "{}");
    request(406, "Accept: text/html\r\n", "");
    request(415, "Content-Type: text/html\r\n", "");
    request(400, "", "audiences: 1");
    front_set_token_key(rig.api.front, NULL);
    request(501, "", "");
}

TEST_WITH(a_policy_can_deny_a_token, setup, rig_teardown)
{
    rig_add_policy("validating", "serviceaccounts/token",
        "validations: [{expression: 'object.spec.expirationSeconds < 700', reason: Forbidden}]",
        "validationActions: [Deny]");
    request(201, "", "expirationSeconds: 699");
    request(403, "", "expirationSeconds: 700");
}

TEST_WITH(a_mutated_expiry_is_validated_again, setup, rig_teardown)
{
    rig_add_policy("mutating", "serviceaccounts/token",
        "reinvocationPolicy: Never, mutations: [{patchType: JSONPatch, jsonPatch: {expression: "
        "\"[JSONPatch{op: 'add', path: '/spec/expirationSeconds', value: "
        "object.spec.expirationSeconds - 1}]\"}}]",
        "");
    request(201, "", "expirationSeconds: 601");
    request(422, "", "expirationSeconds: 600");
}

TEST_WITH(an_invalid_field_manager_gets_no_token, setup, rig_teardown)
{
    rig_post(201, TOKEN "?fieldManager=a", "", "{spec: {}}");
    rig_post(422, TOKEN "?fieldManager=%01", "", "{spec: {}}");
}

TEST_WITH(a_pod_token_with_its_own_lifetime_is_not_extended, setup, rig_teardown)
{
    const struct doc claims = rig_claims(case_field(
        request(201, "", "expirationSeconds: 3600, " BOUND("Pod", "p1")), "status.token"));

    assert_int_equal(tree_int(&claims, "exp") - tree_int(&claims, "iat"), 3600);
}
