/* SPDX-License-Identifier: Apache-2.0 */
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "schema/tree.h"
#include "state/command.h"
#include "state/fork.h"
#include "support/node_paper.h"
#include "support/repeated.h"
#include "unit/unit.h"

#define SERVICES "/apis/apiregistration.k8s.io/v1/apiservices"
#define GROUP "/apis/custom.metrics.k8s.io"

static struct api_rig rig;
static struct node_paper adapter;
static struct api_answer answer;

static void request(const char *method, const char *path, const char *headers, const char *body)
{
    api_rig_request(&rig, method, path, headers, bytes_of_string(body), &answer);
}

static void make(const char *path, const char *body)
{
    request("POST", path, "Content-Type: application/json\r\n", body);
    assert_int_equal(answer.code, 201);
    api_answer_deinit(&answer);
}

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_init(&rig, NULL);
    node_paper_init(&adapter, rig.world.env);
    api_rig_make_namespace(&rig, "one");
    make(SERVICES, "{\"metadata\":{\"name\":\"v1beta1.custom.metrics.k8s.io\"},\"spec\":{\"group\":"
                   "\"custom.metrics.k8s.io\",\"version\":\"v1beta1\",\"groupPriorityMinimum\":100,"
                   "\"versionPriority\":10,\"service\":{\"namespace\":\"one\",\"name\":\"a\"}}}");
    make("/api/v1/namespaces/one/services", "{\"metadata\":{\"name\":\"a\"},\"spec\":{"
                                            "\"clusterIP\":\"None\",\"ports\":[{\"port\":443}]}}");
    node_paper_stand_behind(&rig, "a", "", node_paper_port(&adapter));
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    node_paper_deinit(&adapter);
    api_rig_deinit(&rig);
    return 0;
}

static bool is_heard(const char *text)
{
    return memmem(adapter.heard.base, adapter.heard.size, text, strlen(text)) != NULL;
}

TEST_WITH(the_user_is_forwarded_to_the_extension_server, setup, teardown)
{
    request("GET", GROUP "/v1beta1/namespaces/one/pods/%2A/hits?labelSelector=a%3Db",
        "X-Remote-User: root\r\nX-Other: a\r\n", "");
    assert_int_equal(answer.code, 200);
    api_answer_deinit(&answer);
    assert_true(is_heard(
        "GET " GROUP "/v1beta1/namespaces/one/pods/%2A/hits?labelSelector=a%3Db HTTP/1.1\r\n"));
    assert_true(is_heard("\r\nX-Remote-User: test\r\nX-Remote-Group: system:masters\r\n"));
    assert_false(is_heard("root"));
    assert_true(is_heard("\r\nX-Other: a\r\n"));
    request("POST", GROUP "/v1beta1/things", "", "{}");
    assert_int_equal(answer.code, 200);
    api_answer_deinit(&answer);
    assert_true(is_heard("\r\nContent-Length: 2\r\n"));
    assert_true(is_heard("\r\n\r\n{}"));
}

/* CVE-2022-3172 */
TEST_WITH(an_extension_server_cannot_redirect_the_client, setup, teardown)
{
    static const struct {
        const char *response;
        unsigned code;
    } rows[] = {
        {"HTTP/1.1 307 Temporary Redirect\r\nlocation: /api\r\nContent-Length: 2\r\n\r\n{}", 502},
        {"HTTP/1.1 304 Not Modified\r\nETag: a\r\nContent-Length: 0\r\n\r\n", 304},
        {"HTTP/1.1 201 Created\r\nLocation: /a\r\nContent-Length: 0\r\n\r\n", 201},
        {"HTTP/1.1 409 Conflict\r\nLocation: /a\r\nContent-Length: 0\r\n\r\n", 409},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        adapter.answer = bytes_of_string(rows[i].response);
        request("GET", GROUP "/v1beta1/things", "", "");
        assert_int_equal(answer.code, rows[i].code);
        api_answer_deinit(&answer);
    }
}

TEST_WITH(requests_are_authorized_by_resource, setup, teardown)
{
    static const char alice[] = "Impersonate-User: alice\r\n";

    request("GET", GROUP "/v1beta1/namespaces/one/pods/%2A/hits", alice, "");
    assert_int_equal(answer.code, 403);
    assert_true(text_begins(api_answer_text(&answer, "message"),
        "pods.custom.metrics.k8s.io \"*\" is forbidden: User \"alice\" cannot get resource "
        "\"pods/hits\" in API group \"custom.metrics.k8s.io\" in the namespace \"one\""));
    api_answer_deinit(&answer);
    assert_int_equal(adapter.connections, 0);
    make("/apis/rbac.authorization.k8s.io/v1/namespaces/one/roles",
        "{\"metadata\":{\"name\":\"r\"},\"rules\":[{\"apiGroups\":[\"custom.metrics.k8s.io\"],"
        "\"resources\":[\"pods/hits\"],\"verbs\":[\"get\"]}]}");
    make("/apis/rbac.authorization.k8s.io/v1/namespaces/one/rolebindings",
        "{\"metadata\":{\"name\":\"b\"},\"roleRef\":{\"apiGroup\":\"rbac.authorization.k8s.io\","
        "\"kind\":\"Role\",\"name\":\"r\"},\"subjects\":[{\"kind\":\"User\",\"apiGroup\":"
        "\"rbac.authorization.k8s.io\",\"name\":\"alice\"}]}");
    request("GET", GROUP "/v1beta1/namespaces/one/pods/%2A/hits", alice, "");
    assert_int_equal(answer.code, 200);
    api_answer_deinit(&answer);
    assert_true(is_heard("\r\nX-Remote-User: alice\r\nX-Remote-Group: system:authenticated\r\n"));
}

TEST_WITH(discovery_lists_the_extension_group, setup, teardown)
{
    const struct doc *groups;
    bool is_found = false;

    request("GET", "/apis",
        "Accept: application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,"
        "application/json\r\n",
        "");
    assert_true(text_is(api_answer_text(&answer, "kind"), "APIGroupList"));
    groups = doc_get(&answer.doc, bytes_of_string("groups"));
    for (uint32_t i = 0; i < groups->count; i++) {
        const struct doc *name = doc_get(&groups->elements[i], bytes_of_string("name"));
        is_found = is_found || text_is(doc_bytes(name), "custom.metrics.k8s.io");
    }
    assert_true(is_found);
    api_answer_deinit(&answer);
    request("GET", GROUP, "", "");
    assert_true(text_is(api_answer_text(&answer, "preferredVersion.groupVersion"),
        "custom.metrics.k8s.io/v1beta1"));
    api_answer_deinit(&answer);
}

/* Together they need more memory than one request has. */
TEST_WITH(large_api_services_do_not_break_discovery, setup, teardown)
{
    static const uint8_t uid[OBJECT_UID_SIZE] = {1}, salt[16];
    AUTO(arena_deinit) struct arena arena = {.size_max = 64 << 20};
    struct tree tree = {.arena = &arena};
    struct doc doc;

    assert_int_equal(
        doc_json_decode(bytes_of_string(repeated_text(&arena,
                            "{'metadata':{'annotations':{'a':'<200000*a>'}},'spec':{'caBundle':"
                            "'<1600000*A>','version':'v1','service':{'name':'a'}}}")),
            &arena, &doc, NULL),
        ERR_OK);
    for (int i = 10; i < 50; i++) {
        AUTO(buffer_deinit) struct buffer body = {.size_max = OBJECT_BODY_MAX};
        AUTO(buffer_deinit) struct buffer command = {.size_max = COMMAND_SIZE_MAX};
        struct operation operation = {.kind = OPERATION_PUT,
            .key = object_key_of("apiregistration.k8s.io", "apiservices", "",
                (const char *)text_format(&arena, "v1.g%d.example.com", i).base),
            .uid = uid};

        tree_set(
            &tree, tree_member(&doc, "spec"), "group", tree_format(&tree, "g%d.example.com", i));
        assert_int_equal(doc_msgpack_encode(&doc, DOC_WALK_AS_IS, &body), ERR_OK);
        operation.payload = buffer_bytes(&body);
        assert_int_equal(buffer_append(&command, salt, sizeof salt), ERR_OK);
        assert_int_equal(command_encode(&operation, 1, &command), ERR_OK);
        api_rig_apply(&rig, buffer_bytes(&command));
    }
    request("GET", "/apis", "", "");
    assert_int_equal(answer.code, 200);
    assert_non_null(memmem(answer.text.base, answer.text.size, "custom.metrics", 14));
    assert_non_null(memmem(answer.text.base, answer.text.size, "g49.example", 11));
    api_answer_deinit(&answer);
}

TEST_WITH(discovery_lists_hundreds_of_extension_groups, setup, teardown)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};

    for (int i = 100; i < 400; i++) {
        make(SERVICES,
            (const char *)text_format(&arena,
                "{\"metadata\":{\"name\":\"v1.g%d.example.com\"},\"spec\":{\"group\":"
                "\"g%d.example.com\",\"version\":\"v1\",\"groupPriorityMinimum\":100,"
                "\"versionPriority\":10,\"service\":{\"namespace\":\"one\",\"name\":\"a\"}}}",
                i, i)
                .base);
    }
    request("GET", "/apis", "", "");
    assert_int_equal(answer.code, 200);
    assert_non_null(memmem(answer.text.base, answer.text.size, "g399.example", 12));
    api_answer_deinit(&answer);
}

TEST_WITH(unavailable_groups_are_stale_in_aggregated_discovery, setup, teardown)
{
    const struct doc *items, *last;

    request("PATCH", SERVICES "/v1beta1.custom.metrics.k8s.io/status",
        "Content-Type: application/merge-patch+json\r\n",
        "{\"status\":{\"conditions\":[{\"type\":\"Available\",\"status\":\"False\"}]}}");
    assert_int_equal(answer.code, 200);
    api_answer_deinit(&answer);
    request("GET", "/apis",
        "Accept: application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,"
        "application/json\r\n",
        "");
    assert_true(text_is(api_answer_text(&answer, "kind"), "APIGroupDiscoveryList"));
    items = tree_at(&answer.doc, "items");
    last = &items->elements[items->count - 1];
    assert_true(text_is(tree_text(tree_at(last, "metadata"), "name"), "custom.metrics.k8s.io"));
    assert_true(text_is(tree_text(tree_at(last, "versions.0"), "freshness"), "Stale"));
    api_answer_deinit(&answer);
}

TEST_WITH(a_missing_extension_server_is_reported, setup, teardown)
{
    request("DELETE", "/api/v1/namespaces/one/endpoints/a", "", "");
    assert_int_equal(answer.code, 200);
    api_answer_deinit(&answer);
    request("GET", GROUP "/v1beta1/things", "", "");
    assert_int_equal(answer.code, 503);
    assert_non_null(
        memmem(answer.text.base, answer.text.size, "\r\n\r\nservice unavailable\n", 24));
    api_answer_deinit(&answer);
    request("GET", GROUP "/v1beta2/things", "", "");
    assert_int_equal(answer.code, 404);
    api_answer_deinit(&answer);
}

/* The extension server belongs to the source cluster, which must not get the fork's requests. */
TEST_WITH(a_fork_does_not_call_extension_servers, setup, teardown)
{
    static const uint8_t uid[OBJECT_UID_SIZE] = "fork", salt[16];
    const struct fork_origin origin = {bytes_of_string("shop"), 7, 1};
    AUTO(buffer_deinit) struct buffer mark = {.size_max = 1000}, body = {.size_max = 1000};
    struct operation put = {.kind = OPERATION_PUT,
        .key = object_key_of(FORK_GROUP, FORK_RESOURCE, "", FORK_NAME),
        .uid = uid};

    assert_int_equal(fork_encode(&origin, &mark), ERR_OK);
    put.payload = buffer_bytes(&mark);
    assert_int_equal(buffer_append(&body, salt, sizeof salt), ERR_OK);
    assert_int_equal(command_encode(&put, 1, &body), ERR_OK);
    api_rig_apply(&rig, buffer_bytes(&body));
    request("GET", GROUP "/v1beta1/things", "", "");
    assert_int_equal(answer.code, 503);
    assert_true(text_begins(
        api_answer_text(&answer, "message"), "this is a fork of shop as of revision 7"));
    api_answer_deinit(&answer);
    assert_int_equal(adapter.connections, 0);
}

TEST_WITH(resource_metrics_come_from_metrics_server_only_while_it_is_available, setup, teardown)
{
    make(SERVICES, "{\"metadata\":{\"name\":\"v1beta1.metrics.k8s.io\"},\"spec\":{\"group\":"
                   "\"metrics.k8s.io\",\"version\":\"v1beta1\",\"groupPriorityMinimum\":100,"
                   "\"versionPriority\":10,\"service\":{\"namespace\":\"one\",\"name\":\"a\"}}}");
    for (int is_available = 0; is_available < 2; is_available++) {
        request("GET", "/apis/metrics.k8s.io/v1beta1/nodes", "", "");
        assert_int_equal(answer.code, 200);
        api_answer_deinit(&answer);
        assert_int_equal(adapter.connections, is_available);
        request("PATCH", SERVICES "/v1beta1.metrics.k8s.io/status",
            "Content-Type: application/merge-patch+json\r\n",
            "{\"status\":{\"conditions\":[{\"type\":\"Available\",\"status\":\"True\"}]}}");
        api_answer_deinit(&answer);
    }
}
