/* SPDX-License-Identifier: Apache-2.0 */
#include "api/client/api_connection.h"
#include "api/identity/authenticator.h"
#include "api/identity/proxy_headers.h"
#include "api/identity/revocation.h"
#include "support/credentials.h"
#include "support/identity_rig.h"
#include "support/node_paper.h"
#include "unit/unit.h"

static struct credentials cluster_ca, proxy_ca, proxy;
static struct tls_context *server_tls, *client_tls;
static struct proxy_headers settings;

static void use_certificate(const struct credentials *own)
{
    const struct tls_options options = {.authority = buffer_bytes(&cluster_ca.certificate),
        .certificate = buffer_bytes(&own->certificate),
        .key = buffer_bytes(&own->key),
        .accepts = TLS_ACCEPT(PKI_ROLE_CLIENT)};

    tls_context_destroy(&client_tls);
    assert_int_equal(tls_context_create(&options, &client_tls, NULL), ERR_OK);
}

static int setup(void **cmocka_state)
{
    AUTO(credentials_deinit) struct credentials serving = {0};
    struct tls_options options = {
        .accepts = TLS_ACCEPT(PKI_ROLE_CLIENT) | TLS_ACCEPT(PKI_ROLE_ANONYMOUS)};

    (void)cmocka_state;
    credentials_make_authority(&cluster_ca);
    credentials_make_authority(&proxy_ca);
    credentials_make(&serving, &cluster_ca, "kube-apiserver", NULL, NULL, PKI_USAGE_SERVER);
    credentials_make(&proxy, &proxy_ca, "proxy", NULL, NULL, PKI_USAGE_CLIENT);
    options.authority = buffer_bytes(&cluster_ca.certificate);
    options.proxy_authority = buffer_bytes(&proxy_ca.certificate);
    options.certificate = buffer_bytes(&serving.certificate);
    options.key = buffer_bytes(&serving.key);
    assert_int_equal(tls_context_create(&options, &server_tls, NULL), ERR_OK);
    use_certificate(&proxy);
    api_rig_init(&rig.api, server_tls);
    /* Each header "Twice" counts as two groups, to get past the limit on the number of headers. */
    settings = (struct proxy_headers){.username = bytes_of_string("User"),
        .uid = bytes_of_string("Uid"),
        .group = bytes_of_string("Group,Twice,Twice")};
    front_set_access(rig.api.front, &(struct exchange_access_settings){.proxy = &settings});
    return 0;
}

static int teardown(void **cmocka_state)
{
    rig_teardown(cmocka_state);
    tls_context_destroy(&client_tls);
    tls_context_destroy(&server_tls);
    credentials_deinit(&proxy);
    credentials_deinit(&proxy_ca);
    credentials_deinit(&cluster_ca);
    return 0;
}

static void on_progress(void *data, struct http_reply *reply, struct buffer *body)
{
    (void)data, (void)reply, (void)body;
}

static void on_ended(void *data, enum err result, const char *text, bool is_sent)
{
    (void)text, (void)is_sent;
    *(int *)data = result == ERR_OK ? 1 : 2;
}

/* Returns the response's body. `headers` is a pattern for REPEAT(). */
static const char *ask(unsigned code, const char *line, const char *headers)
{
    static const struct api_connection_hooks hooks = {
        .on_progress = on_progress, .on_ended = on_ended};
    const struct api_connection_options options = {.env = rig.api.world.env,
        .tls = client_tls,
        .address = front_address(rig.api.front),
        .hooks = &hooks};
    const struct bytes request = bytes_of_string(
        PRINTED("%s HTTP/1.1\r\nHost: a\r\n%sContent-Length: 2\r\n\r\n{}", line, REPEAT(headers)));
    AUTO(api_connection_destroy) struct api_connection *connection = NULL;
    int ended = 0;

    assert_int_equal(api_connection_create(&options, &connection, NULL), ERR_OK);
    assert_int_equal(api_connection_ask(connection, &request, 1, false, &ended), ERR_OK);
    posix_world_run_until(&rig.api.world, &ended, 1);
    if (ended != 1 || api_connection_reply(connection)->code != code) {
        fail_msg("%s %s: %u", line, headers, api_connection_reply(connection)->code);
    }
    return case_string(buffer_bytes(api_connection_body(connection)));
}

TEST_WITH(a_proxy_names_the_user_and_the_groups, setup, teardown)
{
    static const char *const rows[] = {"", "Group: system:authenticated\r\n"};

    FOR_ROWS (rows) {
        const char *body = ask(201, "POST " WHOAMI,
            PRINTED("User: ann\r\nGroup: a\r\nGroup: system:masters\r\n%s", rows[row]));

        yaml_doc_assert(tree_at(yaml_doc("%s", body), "status.userInfo"),
            "{username: ann, groups: [a, 'system:masters', 'system:authenticated']}");
    }
    ask(401, "GET /version", "");
}

TEST_WITH(the_headers_of_a_proxy_do_not_reach_a_pod, setup, teardown)
{
    AUTO(node_paper_deinit) struct node_paper pod = {0};
    const char *heard;

    node_paper_init(&pod, rig.api.world.env);
    rig_store(object_key_of("", "pods", "one", "p"), "{status: {podIP: 127.0.0.1}}");
    ask(200, PRINTED("POST " ONE "pods/p:%u/proxy/", node_paper_port(&pod)),
        "User: ann\r\nGroup: system:masters\r\nOther: a\r\n");
    heard = case_string(buffer_bytes(&pod.heard));
    yaml_doc_assert_text(heard, "\r\nOther: a\r\n");
    assert_null(strstr(heard, "User:"));
    assert_null(strstr(heard, "Group:"));
}

TEST_WITH(a_user_that_the_log_cannot_record_is_refused, setup, teardown)
{
    ask(200, "GET /version", "User: <2048*a>\r\n");
    ask(400, "GET /version", "User: <2049*a>\r\n");
    ask(400, "GET /version", "User: \xff\r\n");
    ask(400, "GET /version", "User: a\r\nUid: \xff\r\n");
    ask(400, "GET /version", "User: a\r\nGroup: \xff\r\n");
    ask(200, "GET /version", "User: a\r\n<63*Twice: g\r\n>Group: g\r\n");
    ask(400, "GET /version", "User: a\r\n<64*Twice: g\r\n>");
    ask(200, "GET /version", "User: a\r\nTwice: <2048*a>\r\nTwice: <2048*b>\r\n");
    ask(400, "GET /version", "User: a\r\nTwice: <2048*a>\r\nTwice: <2048*b>\r\nGroup: c\r\n");
}

TEST_WITH(a_proxy_must_be_allowed_and_not_revoked, setup, teardown)
{
    struct pki_identity identity;

    settings.allowed_names = bytes_of_string("other");
    ask(401, "GET /version", "User: a\r\n");
    settings.allowed_names = bytes_of_string("other,proxy");
    ask(200, "GET /version", "User: a\r\n");
    assert_int_equal(pki_identity_read(buffer_bytes(&proxy.certificate), &identity, NULL), ERR_OK);
    rig_store(revocation_key(bytes_of_string(identity.serial)), "{}");
    ask(401, "GET /version", "User: a\r\n");
}

static bool allows_version(struct authenticator *authenticator, struct bytes path)
{
    (void)authenticator;
    return text_is(path, "/version");
}

TEST_WITH(anonymous_requests_can_be_limited_to_paths_or_refused, setup, teardown)
{
    struct authenticator authenticator = {0};

    use_certificate(&(struct credentials){0});
    front_set_authenticator(rig.api.front, &authenticator);
    ask(403, "GET /api", "User: a\r\nGroup: system:masters\r\n");
    authenticator.allows_anonymous = allows_version;
    ask(401, "GET /api", "");
    ask(200, "GET /version", "");
    front_set_access(rig.api.front, &(struct exchange_access_settings){.refuses_anonymous = true});
    ask(401, "GET /version", "");
}

TEST_WITH(a_token_is_ignored_beside_a_proxy_user_or_a_client_certificate, setup, teardown)
{
    AUTO(credentials_deinit) struct credentials ann = {0};

    ask(200, "GET /version", "User: a\r\nAuthorization: Bearer unknown\r\n");
    credentials_make(&ann, &cluster_ca, "ann", NULL, NULL, PKI_USAGE_CLIENT);
    use_certificate(&ann);
    ask(200, "GET /version", "Authorization: Bearer unknown\r\n");
    use_certificate(&(struct credentials){0});
    ask(401, "GET /version", "Authorization: Bearer unknown\r\n");
    ask(200, "GET /version", "");
}
