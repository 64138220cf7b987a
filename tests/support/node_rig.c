/* SPDX-License-Identifier: Apache-2.0 */
#include "support/node_rig.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/client/api_connection.h"
#include "base/check.h"
#include "support/runtime_paper.h"

static enum err find_target(void *data, const struct node_request *request,
    struct stream_target *out_target, struct error *error)
{
    struct node_rig *rig = data;

    (void)request;
    if (rig->refusal.code != ERR_OK) {
        *error = rig->refusal;
        return error->code;
    }
    *out_target = rig->target;
    return ERR_OK;
}

static enum err read_figures(void *data, enum stats_export_form form, struct buffer *out)
{
    const struct node_rig *rig = data;
    enum err err = ERR_OK;

    (void)form;
    while (out->size < rig->figures_size && err == ERR_OK) {
        err = buffer_append(out, "figure 1\n", 9);
    }
    return err;
}

static bool is_revoked(void *data, const struct pki_identity *identity)
{
    return ((struct node_rig *)data)->has_revoked_members && identity->role == PKI_ROLE_SERVER;
}

static void make_tls(struct node_rig *rig, const struct credentials *own, unsigned accepts,
    struct tls_context **out_tls)
{
    struct tls_options options = {.authority = buffer_bytes(&rig->authority.certificate),
        .certificate = buffer_bytes(&own->certificate),
        .key = buffer_bytes(&own->key),
        .cluster_id = CREDENTIALS_CLUSTER,
        .accepts = accepts};
    struct error error = {0};

    if (tls_context_create(&options, out_tls, &error) != ERR_OK) {
        fprintf(stderr, "%s\n", error.text);
        abort();
    }
}

void node_rig_init(struct node_rig *rig, bool has_tls, struct runtime_paper *paper)
{
    struct node_server_options options = {.address = "127.0.0.1:0",
        .on_target_asked = find_target,
        .logs_dir = rig->dir,
        .on_figures_asked = read_figures,
        .is_revoked = is_revoked,
        .data = rig};
    struct credentials own = {0};
    struct error error = {0};

    memset(rig, 0, sizeof *rig);
    posix_world_init(&rig->world);
    snprintf(rig->dir, sizeof rig->dir, "/tmp/node-rig-XXXXXX");
    CHECK(mkdtemp(rig->dir) != NULL);
    snprintf(rig->target.folder, sizeof rig->target.folder, "%s", rig->dir);
    buffer_init(&rig->body, 64 << 20);
    credentials_make_authority(&rig->authority);
    if (has_tls) {
        credentials_make(&own, &rig->authority, "system:node:n", "system:nodes",
            CREDENTIALS_CLUSTER, PKI_USAGE_SERVER | PKI_USAGE_CLIENT);
        make_tls(rig, &own, (1u << PKI_ROLE_COUNT) - 1, &rig->tls);
        credentials_deinit(&own);
    }
    rig->runtime = paper == NULL ? NULL : runtime_paper_open(paper, rig->world.env);
    options.runtime = rig->runtime;
    options.env = rig->world.env;
    options.tls = rig->tls;
    CHECK(node_server_create(&options, &rig->server, &error) == ERR_OK);
    snprintf(rig->address, sizeof rig->address, "127.0.0.1:%u", node_server_port(rig->server));
}

static void drop_client(struct node_rig *rig)
{
    api_connection_destroy(&rig->client);
    tls_context_destroy(&rig->client_tls);
    env_stream_destroy(&rig->stream);
    buffer_clear(&rig->body);
    rig->body_size = 0;
    rig->ended = 0;
}

void node_rig_deinit(struct node_rig *rig)
{
    char command[96];

    drop_client(rig);
    if (rig->runtime != NULL) {
        rig->runtime->ops->destroy(rig->runtime);
    }
    node_server_destroy(&rig->server);
    tls_context_destroy(&rig->tls);
    credentials_deinit(&rig->authority);
    buffer_deinit(&rig->body);
    posix_world_deinit(&rig->world);
    snprintf(command, sizeof command, "rm -rf %s", rig->dir);
    CHECK(system(command) == 0);
}

static void on_progress(void *data, struct http_reply *reply, struct buffer *body)
{
    struct node_rig *rig = data;

    rig->code = reply->code;
    CHECK(buffer_append(&rig->body, body->base, body->size) == ERR_OK);
    rig->body_size += (int)body->size;
    buffer_clear(body);
}

static void on_ended(void *data, enum err result, const char *text, bool is_sent)
{
    struct node_rig *rig = data;

    (void)text;
    (void)is_sent;
    rig->code = result == ERR_OK ? api_connection_reply(rig->client)->code : 0;
    rig->ended = 1;
}

static const struct api_connection_hooks hooks = {.on_progress = on_progress, .on_ended = on_ended};

void node_rig_ask(struct node_rig *rig, const char *target, const char *who, bool is_member)
{
    struct api_connection_options options = {
        .env = rig->world.env, .address = rig->address, .hooks = &hooks};
    struct credentials own = {0};
    struct error error = {0};
    struct bytes parts[] = {bytes_of_string("GET "), bytes_of_string(target),
        bytes_of_string(" HTTP/1.1\r\nHost: node\r\n\r\n")};

    drop_client(rig);
    if (rig->tls != NULL) {
        if (is_member) {
            credentials_make_server(&own, &rig->authority, 1);
        } else if (who[0] != '\0') {
            credentials_make(&own, &rig->authority, who, NULL, CREDENTIALS_CLUSTER,
                PKI_USAGE_SERVER | PKI_USAGE_CLIENT);
        }
        make_tls(rig, &own, TLS_ACCEPT(PKI_ROLE_CLIENT), &rig->client_tls);
        credentials_deinit(&own);
        options.tls = rig->client_tls;
    }
    CHECK(api_connection_create(&options, &rig->client, &error) == ERR_OK);
    CHECK(api_connection_ask(rig->client, parts, 3, false, rig) == ERR_OK);
}

static void on_connected(void *data, enum err result)
{
    CHECK(result == ERR_OK);
    ((struct node_rig *)data)->connected = 1;
}

static void on_read(void *data, enum err result, struct bytes chunk)
{
    struct node_rig *rig = data;

    if (result != ERR_OK) {
        rig->ended = 1;
        return;
    }
    CHECK(buffer_append(&rig->body, chunk.base, chunk.size) == ERR_OK);
    rig->body_size += (int)chunk.size;
}

void node_rig_connect(struct node_rig *rig)
{
    struct error error = {0};

    drop_client(rig);
    rig->connected = 0;
    CHECK(env_connect(rig->world.env, rig->address, on_connected, rig, &rig->stream, &error) ==
          ERR_OK);
    env_stream_read_start(rig->stream, on_read, rig);
    posix_world_run_until(&rig->world, &rig->connected, 1);
}

static void on_written(void *data, enum err result)
{
    (void)result;
    free(data);
}

void node_rig_say(struct node_rig *rig, struct bytes bytes)
{
    uint8_t *copy = malloc(bytes.size);

    CHECK(copy != NULL);
    memcpy(copy, bytes.base, bytes.size);
    bytes.base = copy;
    CHECK(env_stream_write(rig->stream, &bytes, 1, on_written, copy) == ERR_OK);
}

void node_rig_finish(struct node_rig *rig)
{
    posix_world_run_until(&rig->world, &rig->ended, 1);
    CHECK(buffer_append(&rig->body, "", 1) == ERR_OK);
}

void node_rig_append(struct node_rig *rig, const char *text)
{
    char path[96];
    FILE *file;

    snprintf(path, sizeof path, "%s/0.log", rig->dir);
    file = fopen(path, "a");
    CHECK(file != NULL);
    CHECK(fputs(text, file) >= 0);
    CHECK(fclose(file) == 0);
}
