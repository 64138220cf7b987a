/* SPDX-License-Identifier: Apache-2.0 */
#include "server/remote/client_config.h"

#include "base/auto.h"
#include "base/env_posix.h"
#include "base/text.h"
#include "support/audit_rig.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static struct reckon_rig rig;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_init(&rig, RECKON);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_deinit(&rig);
    return 0;
}

static struct client_config config;
static struct error error;

static enum err load(const char *text)
{
    AUTO(env_posix_destroy) struct env *env = NULL;

    assert_int_equal(env_posix_create(&env), ERR_OK);
    return client_config_load(env, audit_rig_write(&rig, "config", text),
        &(struct client_config_options){0}, yaml_doc_arena(), &config, &error);
}

TEST_WITH(the_current_context_selects_cluster_and_user, setup, teardown)
{
    (void)audit_rig_write(&rig, "ca.pem", "-----BEGIN A");
    (void)audit_rig_write(&rig, "token", "\xef\xbb\xbfnew\r\n");
    assert_int_equal(load("\xef\xbb\xbf"
                          "current-context: b\r\n"
                          "contexts: [{name: a}, {name: b, context: {cluster: y1, user: u}}]\r\n"
                          "clusters: [{name: x}, {name: y1, cluster: {server: 'https://y/in',\r\n"
                          "  certificate-authority: ca.pem}}]\r\n"
                          "users: [{name: t}, {name: u, user: {token: old, tokenFile: token,\r\n"
                          "  client-certificate-data: LS0tLS1CRUdJTiBC, client-key: ca.pem}}]\r\n"),
        ERR_OK);
    assert_true(text_is(config.server, "https://y/in"));
    assert_true(text_is(config.authority.data, "-----BEGIN A"));
    assert_true(text_is(config.certificate.data, "-----BEGIN B"));
    assert_true(text_is(config.token.data, "new"));
}

TEST_WITH(a_context_may_have_no_user_or_be_absent, setup, teardown)
{
    assert_int_equal(
        load("{current-context: a, contexts: [{name: a, context: {cluster: c, user: ''}}],"
             " clusters: [{name: c, cluster: {server: 'http://c'}}],"
             " users: [{name: u, user: {token: t}}]}"),
        ERR_OK);
    assert_int_equal(config.token.data.size, 0);
    assert_int_equal(load("{clusters: [{name: c, cluster: {server: 'http://c'}}],"
                          " users: [{name: u, user: {token: t}}]}"),
        ERR_OK);
    assert_true(text_is(config.token.data, "t"));
}

#define CLUSTER(fields) "{clusters: [{cluster: {server: 'https://c', " fields "}}]}"
#define USER(fields) "{clusters: [{cluster: {server: 'https://c'}}], users: [{user: {" fields "}}]}"

TEST_WITH(unsupported_settings_are_refused_by_name, setup, teardown)
{
    static const char *const cases[][2] = {{"", "expected a kubeconfig"},
        {"current-context: a", "no context \"a\""},
        {"{contexts: [{context: {user: u}}], clusters: [{}]}", "no user \"u\""},
        {"clusters: [{cluster: {server: 'ftp://c'}}]", "cluster: server:"},
        {CLUSTER("tls-server-name: a"), "\"tls-server-name\" is not supported"},
        {CLUSTER("certificate-authority: missing.pem"), "missing.pem"},
        {CLUSTER("certificate-authority-data: '?'"), "expected base64"},
        {CLUSTER("certificate-authority-data: YQ=="), "certificate-authority: expected PEM"},
        {CLUSTER("certificate-authority: a, insecure-skip-tls-verify: true"), "mutually exclusive"},
        {USER("exec: {}"), "user: the key \"exec\""},
        {USER("client-key: a"), "must be set together"},
        {USER("token: \"a\\r\\nHost: b\""), "token: expected one line"}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_not_equal(load(cases[i][0]), ERR_OK);
        yaml_doc_assert_text(error.text, cases[i][1]);
    }
}
