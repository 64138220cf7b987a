/* SPDX-License-Identifier: Apache-2.0 */
#include "takeover/json_client.h"

#include "base/env_posix.h"

enum { ARENA_MAX = 1 << 30, TIMEOUT_MS = 30000, ATTEMPTS_MAX = 2 };

enum err json_client_open(struct json_client *client, struct env *env, const char *address,
    const struct tls_options *tls, struct error *error)
{
    struct api_client_options options = {.env = env,
        .agent = "reckon-takeover/" RECKON_VERSION,
        .addresses = &address,
        .addresses_count = 1,
        .attempts_max = ATTEMPTS_MAX,
        .obeys_retry_after = true};
    enum err err;

    *client = (struct json_client){.env = env, .arena = {.size_max = ARENA_MAX}, .error = error};
    err = tls != NULL ? tls_context_create(tls, &client->tls, error) : ERR_OK;
    options.tls = client->tls;
    return err == ERR_OK ? api_client_create(&options, &client->client) : err;
}

void json_client_close(struct json_client *client)
{
    api_client_destroy(&client->client);
    tls_context_destroy(&client->tls);
    arena_deinit(&client->arena);
    *client = (struct json_client){0};
}

static void on_answered(void *data, const struct api_outcome *outcome)
{
    struct json_client *client = data;

    if (outcome->result != ERR_OK) {
        client->result = error_set(client->error, outcome->result, "%s", outcome->text);
    } else if (outcome->doc != NULL) {
        client->result = doc_copy(outcome->doc, &client->arena, &client->response);
    }
    env_posix_stop(client->env);
}

enum err json_client_call(struct json_client *client, const char *path, const struct doc *body)
{
    const struct api_ask ask = {.method = body != NULL ? "POST" : "GET",
        .target = path,
        .body = body,
        .timeout_ms = TIMEOUT_MS,
        .on_answered = on_answered,
        .data = client};

    *client->error = (struct error){0};
    client->result = api_client_ask(client->client, &ask, NULL);
    client->response = doc_null();
    arena_reset(&client->arena);
    if (client->result == ERR_OK) {
        env_posix_run(client->env);
    }
    error_prefix(client->error, "%s%s", api_client_address(client->client), path);
    return client->result;
}
