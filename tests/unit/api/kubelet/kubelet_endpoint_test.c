/* SPDX-License-Identifier: Apache-2.0 */
#include "api/kubelet/kubelet_endpoint.h"

#include "api/backend/backend.h"
#include "base/auto.h"
#include "support/case_text.h"
#include "support/kubelet_rig.h"
#include "support/packed.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define CLIENT "Impersonate-User: " KUBELET_CLIENT_NAME "\r\n"
#define GROUP "Impersonate-Group: " KUBELET_CLIENT_GROUP "\r\n"

static const char *address_of(struct kubelet_rig *rig, const char *types)
{
    const struct object_key key = object_key_of("", "nodes", "", "n1");
    const char *address;

    return kubelet_endpoint_address(&(struct kubelet_settings){.address_types = types},
               state_get(rig->api.state, &key), yaml_doc_arena(), &address, NULL) == ERR_OK
               ? address
               : "none";
}

static bool has_tunnel(struct kubelet_rig *rig)
{
    AUTO(view_release) struct view *view = state_view(rig->api.state);
    const struct backend pod = {.host = bytes_of_string("192.0.2.1"),
        .node = bytes_of_string("n1"),
        .namespace = bytes_of_string("default"),
        .pod = bytes_of_string("p")};

    return backend_tunnel(view, &pod, NULL, yaml_doc_arena()).address != NULL;
}

TEST(a_kubelet_is_reached_at_the_preferred_address_and_has_no_tunnel)
{
    AUTO(kubelet_rig_deinit) struct kubelet_rig rig = {0};

    kubelet_rig_init(&rig);
    kubelet_rig_add_node(&rig, 1);
    yaml_doc_assert_text(address_of(&rig, NULL), "127.0.0.1:");
    assert_string_equal(address_of(&rig, "ExternalIP,Hostname,InternalIP"), "n1.example:1");
    assert_string_equal(address_of(&rig, "ExternalDNS"), "none");
    assert_false(has_tunnel(&rig));
    kubelet_rig_ask(&rig, 200, "PATCH", "/api/v1/nodes/n1/status",
        "Content-Type: application/merge-patch+json\r\n",
        "{status: {nodeInfo: {containerRuntimeVersion: 'reckon://1'}}}");
    assert_true(has_tunnel(&rig));
}

TEST(the_client_of_kubelets_may_do_nothing_else)
{
    AUTO(kubelet_rig_deinit) struct kubelet_rig rig = {0};

    kubelet_rig_init(&rig);
    kubelet_rig_ask(&rig, 404, "GET", "/api/v1/nodes/n1/proxy/pods", CLIENT GROUP, "");
    kubelet_rig_ask(&rig, 403, "GET", "/api/v1/nodes/n1/proxy/pods", CLIENT, "");
    kubelet_rig_ask(&rig, 403, "GET", "/api/v1/nodes/n1/status", CLIENT GROUP, "");
    kubelet_rig_ask(&rig, 403, "GET", "/api/v1/secrets", CLIENT GROUP, "");
}

TEST(the_name_of_the_kubelet_client_must_match_exactly)
{
    const struct bytes group = bytes_of_string(KUBELET_CLIENT_GROUP);
    const struct rbac_action action = {
        .resource = bytes_of_string("nodes"), .subresource = bytes_of_string("proxy")};
    struct rbac_user user = {bytes_of_string(KUBELET_CLIENT_NAME), &group, 1};

    assert_true(kubelet_endpoint_allows(&user, &action));
    user.name = bytes_of_string(KUBELET_CLIENT_NAME "-2");
    assert_false(kubelet_endpoint_allows(&user, &action));
}

TEST(the_kubelet_client_may_use_only_the_subresources_that_a_kubelet_serves)
{
    static const struct {
        const char *group, *resource, *subresource;
        bool is_allowed;
    } rows[] = {{"", "nodes", "checkpoint", true}, {"", "nodes", "configz", true},
        {"", "nodes", "healthz", true}, {"", "nodes", "log", true}, {"", "nodes", "metrics", true},
        {"", "nodes", "pods", true}, {"", "nodes", "proxy", true}, {"", "nodes", "stats", true},
        {"", "nodes", "", false}, {"", "pods", "log", false},
        {"example.com", "nodes", "proxy", false}};
    const struct bytes groups[] = {bytes_of_string("other"), bytes_of_string(KUBELET_CLIENT_GROUP)};
    const struct rbac_user user = {bytes_of_string(KUBELET_CLIENT_NAME), groups, 2};

    FOR_ROWS (rows) {
        const struct rbac_action action = {.group = bytes_of_string(rows[row].group),
            .resource = bytes_of_string(rows[row].resource),
            .subresource = bytes_of_string(rows[row].subresource)};

        ASSERT_ROW(kubelet_endpoint_allows(&user, &action) == rows[row].is_allowed);
    }
}

TEST(an_address_that_is_no_host_is_skipped)
{
    AUTO(kubelet_rig_deinit) struct kubelet_rig rig = {0};

    kubelet_rig_init(&rig);
    kubelet_rig_add_node(&rig, 1);
    kubelet_rig_ask(&rig, 200, "PATCH", "/api/v1/nodes/n1/status",
        "Content-Type: application/merge-patch+json\r\n",
        "{status: {daemonEndpoints: null, addresses: [{type: Hostname, address: 'a.example/b'}, "
        "{type: Hostname, address: n1.example}]}}");
    assert_string_equal(address_of(&rig, NULL), "n1.example:10250");
}

TEST(a_node_has_a_kubelet_only_if_it_names_another_runtime)
{
    static const char *const rows[] = {"", "reckon://1", "containerd://1.7"};
    const struct object_key key = object_key_of("", "nodes", "", "n1");
    AUTO(buffer_deinit) struct buffer body = {.size_max = 1024};
    struct object_key_bytes encoded;

    assert_false(kubelet_endpoint_exists(NULL));
    assert_int_equal(object_key_encode(&key, &encoded), ERR_OK);
    FOR_ROWS (rows) {
        struct object *node =
            object_create(&(struct object_parts){.key = object_key_bytes_of(&encoded),
                .uid = (const uint8_t *)"0123456789abcdef",
                .created_revision = 2,
                .revision = 2,
                .body = packed(&body, PRINTED("{'status':{'nodeInfo':{'architecture':'amd64',"
                                              "'containerRuntimeVersion':'%s'}}}",
                                          rows[row]))});
        const bool exists = kubelet_endpoint_exists(node);

        object_unref(node);
        ASSERT_ROW(exists == (row == 2));
    }
}

TEST(an_address_without_a_port_gets_no_tls_context)
{
    struct tls_context *tls = NULL;

    assert_int_not_equal(
        kubelet_endpoint_tls(&(struct kubelet_settings){0}, "n1.example", &tls, NULL), ERR_OK);
}
