/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/remote/remote.h"

#include <stdio.h>

#include "base/auto.h"
#include "cli/access/admin_api.h"
#include "support/api_rig.h"
#include "support/reckon_rig.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static struct reckon_rig files;
static struct api_rig rig;
static struct error error;
static char path[128];

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_init(&files, RECKON);
    api_rig_init(&rig, NULL);
    (void)snprintf(path, sizeof path, "%s/kubeconfig", files.dir);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_deinit(&rig);
    reckon_rig_deinit(&files);
    return 0;
}

/* The context "b" is not the current one. */
static enum err open_remote(const char *server, const char *user, struct remote **out_remote)
{
    const struct remote_options options = {
        .env = rig.world.env, .kubeconfig = path, .context = "b", .agent = "test"};
    FILE *file = fopen(path, "w");

    assert_non_null(file);
    fprintf(file,
        "current-context: a\ncontexts: [{name: b, context: {cluster: c, user: u}}]\n"
        "clusters: [{name: c, cluster: {server: '%s'}}]\nusers: [{name: u, user: %s}]\n",
        server, user);
    assert_int_equal(fclose(file), 0);
    error = (struct error){0};
    return remote_create(&options, out_remote, &error);
}

/* The server would answer the token with 401. */
TEST_WITH(a_url_may_have_a_path_and_without_tls_gets_no_token, setup, teardown)
{
    AUTO(remote_destroy) struct remote *remote = NULL;
    const struct api_ask ask = {.method = "GET", .target = "/v1/namespaces"};
    char server[128];
    struct doc list;

    (void)snprintf(server, sizeof server, "http://%s/api/", front_address(rig.front));
    assert_int_equal(open_remote(server, "{token: wrong}", &remote), ERR_OK);
    assert_int_equal(admin_api_request(rig.world.env, remote_client(remote), ask, yaml_doc_arena(),
                         &list, &error),
        ERR_OK);
    yaml_doc_assert(tree_at(&list, "kind"), "NamespaceList");
}

#define EXEC(rest) "{exec: {apiVersion: client.authentication.k8s.io/v1beta1, " rest "}}"

/* The plugin has a credential only if it is told the proxy, as client-go does. */
TEST_WITH(a_plugin_learns_the_proxy, setup, teardown)
{
    AUTO(remote_destroy) struct remote *remote = NULL;

    assert_int_equal(
        open_remote("https://127.0.0.1', proxy-url: 'http://127.0.0.2",
            EXEC(
                "provideClusterInfo: true, command: sh, args: [-c, 'echo \"$KUBERNETES_EXEC_INFO\" "
                "| grep -q proxy-url...http://127.0.0.2 && echo \"$0\"', "
                "'{\"kind\":\"ExecCredential\",\"status\":{\"token\":\"a\"},"
                "\"apiVersion\":\"client.authentication.k8s.io/v1beta1\"}']"),
            &remote),
        ERR_OK);
}

TEST_WITH(failures_name_their_cause, setup, teardown)
{
    static const char *const cases[][2] = {{"{as: root}", "\"as\" is not supported"},
        {"{as-uid: '1'}", "\"as-uid\" is not supported"},
        {"{as-groups: [a]}", "\"as-groups\" is not supported"},
        {"{as-user-extra: {a: [b]}}", "\"as-user-extra\" is not supported"},
        {"{auth-provider: {name: oidc}}", "\"auth-provider\" is not supported"},
        {"{other: a, token: [secret]}", "token: expected a string"},
        {"{exec: {apiVersion: client.authentication.k8s.io/v1alpha1, command: a}}",
            "exec: apiVersion"},
        {EXEC("command: a, interactiveMode: Always"), "interactiveMode"},
        {EXEC("command: echo, args: [secret]"), "did not print an ExecCredential"},
        {EXEC("command: echo, args: ['{\"kind\":\"ExecCredential\"}']"), "neither a token"},
        {EXEC("command: 'yes'"), "more than 1 MiB"}};
    struct remote *remote = NULL;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_not_equal(open_remote("https://127.0.0.1", cases[i][0], &remote), ERR_OK);
        yaml_doc_assert_text(error.text, cases[i][1]);
        assert_null(strstr(error.text, "secret"));
    }
}
