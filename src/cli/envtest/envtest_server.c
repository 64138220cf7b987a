/* SPDX-License-Identifier: Apache-2.0 */
/* The server behind envtest's kube-apiserver, and its simulated nodes. */
#include "cli/envtest/envtest.h"

#include "api/backend/backend.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/trace.h"
#include "cli/local/hollow.h"
#include "cli/server_command.h"
#include "server/config/key_file.h"
#include "server/remote/admission_config.h"

#define DISABLED "dns,servicelb,local-storage"

enum { ARENA_MAX = 1 << 20, JOURNAL_SIZE = 16 << 20 };

struct test_server {
    struct env *env;
    struct arena arena;
    struct server_options options;
    struct api_test_keys keys;
    uint64_t nodes;
    struct env_timer *timer; /* Starts the nodes. */
    struct tls_context *tls;
    struct api_client *client;
    struct hollow *hollow;
};

static void test_server_deinit(struct test_server *server)
{
    env_timer_destroy(&server->timer);
    api_client_destroy(&server->client);
    hollow_destroy(&server->hollow);
    tls_context_destroy(&server->tls);
    arena_deinit(&server->arena);
}

/* A NULL `path` leaves the text empty. */
static bool read_file(
    struct test_server *server, const char *path, struct bytes *out_text, struct error *error)
{
    AUTO(pki_secret_deinit) struct buffer text = {.size_max = PKI_PEM_SIZE_MAX};

    if (path != NULL && key_file_read(server->env, path, &text, error) != ERR_OK) {
        return false;
    }
    if (text.size > 0) {
        *out_text = text_format(&server->arena, "%.*s", TEXT_OF(buffer_bytes(&text)));
    }
    return true;
}

static const char *path_in(struct test_server *server, const char *dir, const char *name)
{
    return (const char *)text_format(&server->arena, "%s/%s", dir, name).base;
}

static bool read_keys(
    struct test_server *server, const struct envtest_flags *flags, struct error *error)
{
    const char *certificate = flags->tls_cert_file, *key = flags->tls_key_file;

    if (certificate == NULL && flags->cert_dir != NULL) {
        certificate = path_in(server, flags->cert_dir, "apiserver.crt");
        key = path_in(server, flags->cert_dir, "apiserver.key");
    }
    if (certificate == NULL || key == NULL) {
        error_set(error, ERR_INVALID, "--cert-dir, or --tls-cert-file and its key, are required");
        return false;
    }
    return read_file(server, certificate, &server->keys.certificate, error) &&
           read_file(server, key, &server->keys.key, error) &&
           read_file(server, flags->client_ca_file, &server->keys.client_ca, error) &&
           read_file(server, flags->signing_key_file, &server->keys.token_key, error);
}

static void on_nodes_ready(void *data)
{
    (void)data;
    trace(TRACE_INFO, "envtest", "the simulated nodes are ready");
}

static enum err start_nodes(struct test_server *server, struct error *error)
{
    const char *dir = server->options.dir;
    struct tls_options tls = {.trusts_anybody = true, .accepts = TLS_ACCEPT(PKI_ROLE_ANONYMOUS)};
    struct api_client_options client = {.env = server->env,
        .agent = "reckon-simulated-node/" RECKON_VERSION,
        .addresses = &server->options.api,
        .addresses_count = 1};
    const struct hollow_options nodes = {.env = server->env,
        .clients = &server->client,
        .clients_count = 1,
        .nodes = (uint32_t)server->nodes,
        .has_pods = true,
        .on_ready = on_nodes_ready};
    enum err err;

    if (!read_file(server, path_in(server, dir, "pki/admin.crt"), &tls.certificate, error) ||
        !read_file(server, path_in(server, dir, "pki/admin.key"), &tls.key, error) ||
        tls_context_create(&tls, &server->tls, error) != ERR_OK) {
        return error->code;
    }
    client.tls = server->tls;
    err = api_client_create(&client, &server->client);
    if (err == ERR_OK) {
        err = hollow_create(&nodes, &server->hollow);
    }
    return err == ERR_OK ? err : error_set(error, err, "%s", err_text(err));
}

/* Start the simulated nodes. They need the admin certificate, which the server has written by the
 * time the event loop runs. */
static void on_loop_started(void *data)
{
    struct error error = {0};

    if (start_nodes(data, &error) != ERR_OK) {
        trace(TRACE_ERROR, "envtest", "cannot start the simulated nodes: %s", error.text);
    }
}

static struct bytes text_or(const char *text, const char *fallback)
{
    return bytes_of_string(text != NULL ? text : fallback);
}

enum err envtest_serve(
    struct env *env, const struct envtest_flags *flags, const char *dir, struct error *error)
{
    static const struct arguments defaults;
    AUTO(test_server_deinit) struct test_server server = {.env = env, .arena.size_max = ARENA_MAX};
    uint64_t port;

    if (!text_read_uint(text_or(flags->secure_port, "6443"), &port) ||
        !text_read_uint(text_or(flags->nodes, "0"), &server.nodes)) {
        return error_set(error, ERR_INVALID, "--secure-port and --reckon-nodes must be numbers");
    }
    if (!read_keys(&server, flags, error)) {
        return error->code;
    }
    server.options = (struct server_options){.dir = dir,
        .api = backend_address(
            &server.arena, text_or(flags->bind_address, "127.0.0.1"), (int64_t)port),
        .token_auth_file = flags->token_auth_file,
        .access = {.audiences = flags->audiences, .test_keys = &server.keys},
        .service_cidr = flags->service_range,
        .cluster = {.issuers = text_or(flags->issuer, ""),
            .node_ports = text_or(flags->node_port_range, ""),
            .disable = bytes_of_string(flags->skips_service_accounts ? DISABLED
                                           "," CLUSTER_CONFIG_ACCOUNT_ADMISSION
                                                                     : DISABLED)},
        .is_api_only = flags->nodes == NULL,
        .journal_size = JOURNAL_SIZE};
    if (flags->admission_config != NULL &&
        admission_config_load(env, (struct admission_config_file){.path = flags->admission_config},
            &server.arena, &server.options.access.webhook_credentials,
            &server.options.cluster.settings, error) != ERR_OK) {
        return error->code;
    }
    if (env_timer_create(env, on_loop_started, &server, &server.timer) != ERR_OK) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    if (server.nodes > 0) {
        env_timer_start(server.timer, 0, 0);
    }
    server_command_serve(env, &defaults, server.options, error);
    return error->code;
}
