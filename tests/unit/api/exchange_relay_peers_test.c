/* SPDX-License-Identifier: Apache-2.0 */
/* Which pod, node or kubelet a proxied request reaches, and what passes in each direction. */
#include "api/exchange_relay.h"

#include "api/front_impl.h"
#include "api/http/gzip.h"
#include "api/kubelet/kubelet_endpoint.h"
#include "support/identity_rig.h"
#include "support/node_paper.h"
#include "unit/unit.h"

#define PROXY ONE "pods/p/proxy/"

static struct node_paper peer;
static unsigned port;

static void add_pod(void)
{
    node_paper_init(&peer, rig.api.world.env);
    port = node_paper_port(&peer);
    rig_create(ONE "pods", PRINTED("{metadata: {name: p}, spec: {containers: [{name: "
                                   "c, image: i, ports: [{containerPort: %u}]}]}}",
                               port));
    rig_patch(200, ONE "pods/p/status", "", "{status: {podIP: 127.0.0.1}}");
}

static int setup(void **cmocka_state)
{
    (void)rig_setup(cmocka_state);
    add_pod();
    node_paper_register(&rig.api, "n1", port);
    rig_create(
        ONE "services", "{metadata: {name: web}, spec: {clusterIP: None, ports: [{port: 80}]}}");
    node_paper_stand_behind(&rig.api, "web", "", port);
    return 0;
}

static int setup_simulated(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_init_simulated(&rig.api);
    api_rig_make_namespace(&rig.api, "one");
    add_pod();
    return 0;
}

static int teardown(void **cmocka_state)
{
    node_paper_deinit(&peer);
    return rig_teardown(cmocka_state);
}

/* Returns the message of the response, if it is a Status. */
static const char *get(unsigned code, const char *path)
{
    return case_field(kubelet_rig_ask(&rig, code, "GET", path, "", ""), "message");
}

TEST_WITH(an_empty_scheme_is_http_and_a_node_needs_a_valid_port, setup, teardown)
{
    get(200, PRINTED(ONE "pods/:p:%u/proxy/", port));
    yaml_doc_assert_text(get(400, "/api/v1/nodes/n1:0/proxy/"), "invalid node request");
    assert_int_equal(peer.connections, 1);
}

TEST_WITH(a_request_that_a_policy_denies_reaches_no_backend, setup, teardown)
{
    static const char *const paths[] = {
        PROXY, ONE "services/web/proxy/", "/api/v1/nodes/n1/proxy/"};

    rig_add_policy("validating", "pods/proxy, services/proxy, nodes/proxy",
        "validations: [{expression: \"object.path != '/admin'\", reason: Forbidden}]",
        "validationActions: [Deny]");
    FOR_ROWS (paths) {
        get(403, PRINTED("%sadmin", paths[row]));
        get(200, PRINTED("%sother", paths[row]));
        assert_int_equal(peer.connections, row + 1);
    }
}

TEST_WITH(a_service_proxy_skips_endpoints_that_are_not_pods, setup, teardown)
{
    rig_create(
        ONE "services", "{metadata: {name: mixed}, spec: {clusterIP: None, ports: [{port: 80}]}}");
    rig_store(object_key_of("", "endpoints", "one", "mixed"),
        PRINTED("{subsets: [{addresses: [%s, {ip: 127.0.0.1, targetRef: {kind: Pod, namespace: "
                "one, name: p}}], ports: [{port: %u}]}]}",
            REPEAT("<15:{ip: 127.0.0.1}>"), port));
    for (int i = 0; i < 4; i++) { /* The search starts at a random endpoint. */
        get(200, ONE "services/mixed/proxy/");
    }
}

/* The simulated network has no such host, and the error names the address. */
TEST_WITH(another_port_of_a_node_is_dialed_at_its_ipv6_address, setup_simulated, teardown)
{
    node_paper_register(&rig.api, "n1", port);
    rig_patch(200, "/api/v1/nodes/n1/status", "",
        "{status: {addresses: [{type: InternalIP, address: '2001:db8::1'}]}}");
    yaml_doc_assert_text(get(503, "/api/v1/nodes/n1:9100/proxy/"), "service: [2001:db8::1]:9100");
}

TEST_WITH(an_upgrade_needs_both_headers_from_the_client, setup, teardown)
{
    kubelet_rig_ask(&rig, 200, "GET", PROXY, "Upgrade: websocket\r\n", "");
    assert_null(strcasestr(case_string(buffer_bytes(&peer.heard)), "upgrade"));
}

TEST_WITH(a_backend_that_switches_protocols_unasked_sends_the_client_nothing, setup, teardown)
{
    AUTO(buffer_deinit) struct buffer responses = {.size_max = 1 << 16};
    const char *text;

    peer.answer = bytes_of_string("HTTP/1.1 101 Switching Protocols\r\nUpgrade: a\r\n\r\nforged");
    api_rig_exchange(&rig.api,
        bytes_of_string("GET " PROXY " HTTP/1.1\r\nHost: a\r\n\r\n"
                        "GET /version HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"),
        &responses);
    text = case_string(buffer_bytes(&responses));
    yaml_doc_assert_text(text, "switched protocols without an upgrade request");
    yaml_doc_assert_text(text, "gitVersion");
    assert_null(strstr(text, "forged"));
}

static void assert_page(const char *encoding, const char *expected)
{
    AUTO(buffer_deinit) struct buffer page = {.size_max = 1024}, response = {.size_max = 1024};
    AUTO(api_answer_deinit) struct api_answer answer = {0};
    static const char html[] = "<a href=/x>";
    const char *head;

    assert_int_equal(buffer_append(&page, html, strlen(html)), ERR_OK);
    assert_int_equal(gzip_compress(&page), ERR_OK);
    head = PRINTED("HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Encoding: %s\r\n"
                   "Content-Length: %zu\r\n\r\n",
        encoding, page.size);
    assert_int_equal(buffer_append(&response, head, strlen(head)), ERR_OK);
    assert_int_equal(buffer_append(&response, page.base, page.size), ERR_OK);
    peer.answer = buffer_bytes(&response);
    api_rig_request(&rig.api, "GET", PROXY, "", bytes_of(NULL, 0), &answer);
    buffer_clear(&page);
    assert_int_equal(
        gzip_decompress(
            bytes_of(answer.text.base + answer.body_at, answer.text.size - answer.body_at), &page),
        ERR_OK);
    assert_string_equal(case_string(buffer_bytes(&page)), expected);
}

TEST_WITH(links_are_rewritten_in_gzip_but_in_no_other_encoding, setup, teardown)
{
    assert_page("gzip", "<a href=" PROXY "x>");
    assert_page("other", "<a href=/x>");
}

TEST_WITH(the_text_of_a_kubelets_error_becomes_a_status, setup, teardown)
{
    static const struct kubelet_settings settings = {0};
    static const struct {
        unsigned sent, received;
    } rows[] = {{400, 400}, {404, 404}, {401, 500}};

    rig.api.front->shared.access.kubelets = &settings;
    rig_patch(200, "/api/v1/nodes/n1/status", "",
        "{status: {nodeInfo: {architecture: amd64, containerRuntimeVersion: 'containerd://1.7'}}}");
    rig_create(ONE "pods",
        "{metadata: {name: q}, spec: {nodeName: n1, containers: [{name: c, image: i}]}}");
    get(200, ONE "pods/q/log");
    FOR_ROWS (rows) {
        peer.answer = bytes_of_string(
            PRINTED("HTTP/1.1 %u X\r\nContent-Length: 3\r\n\r\nwhy", rows[row].sent));
        assert_string_equal(get(rows[row].received, ONE "pods/q/log"), "why");
    }
    peer.manner = NODE_PAPER_ENDS;
    peer.answer = bytes_of_string("HTTP/1.1 404 X\r\nContent-Length: 9\r\n\r\nwhy");
    yaml_doc_assert_text(get(500, ONE "pods/q/log"), "error dialing backend");
}

TEST_WITH(a_backend_has_ten_seconds_for_its_handshake, setup_simulated, teardown)
{
    const struct tls_options options = {
        .trusts_anybody = true, .accepts = TLS_ACCEPT(PKI_ROLE_ANONYMOUS)};
    const uint64_t start_ms = env_now_ms(rig.api.world.env);
    AUTO(tls_context_destroy) struct tls_context *tls = NULL;

    assert_int_equal(tls_context_create(&options, &tls, NULL), ERR_OK);
    rig.api.front->shared.pod_tls = tls;
    peer.answer = bytes_of_string("");
    yaml_doc_assert_text(get(503, PRINTED(ONE "pods/https:p:%u/proxy/", port)), "not responding");
    assert_in_range(env_now_ms(rig.api.world.env) - start_ms, 10000, 12000); /* Virtual time. */
}

TEST_WITH(a_pod_that_cannot_be_decoded_gives_an_error, setup, teardown)
{
    static const uint8_t uid[OBJECT_UID_SIZE] = {1}, salt[16];
    AUTO(buffer_deinit) struct buffer body = {.size_max = 1024};
    const struct operation put = {.kind = OPERATION_PUT,
        .key = object_key_of("", "pods", "one", "bad"),
        .uid = uid,
        .payload = bytes_of_string("\x81\xa1x\x81\x01\x01")}; /* {"x": {1: 1}} */

    assert_int_equal(buffer_append(&body, salt, sizeof salt), ERR_OK);
    assert_int_equal(command_encode(&put, 1, &body), ERR_OK);
    api_rig_apply(&rig.api, buffer_bytes(&body));
    get(500, ONE "pods/bad/proxy/");
}
