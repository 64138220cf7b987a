/* SPDX-License-Identifier: Apache-2.0 */
#include "takeover/json_client.h"

#include "api/client/blocking_call.h"
#include "base/auto.h"
#include "base/try.h"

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

    *client = (struct json_client){.env = env, .arena = {.size_max = ARENA_MAX}, .error = error};
    if (tls != NULL) {
        TRY(tls_context_create(tls, &client->tls, error));
    }
    options.tls = client->tls;
    return api_client_create(&options, &client->client);
}

void json_client_close(struct json_client *client)
{
    api_client_destroy(&client->client);
    tls_context_destroy(&client->tls);
    arena_deinit(&client->arena);
    *client = (struct json_client){0};
}

enum err json_client_call(struct json_client *client, const char *path, const struct doc *body)
{
    const struct api_ask ask = {.method = body != NULL ? "POST" : "GET",
        .target = path,
        .body = body,
        .timeout_ms = TIMEOUT_MS};
    AUTO(arena_deinit) struct arena previous = client->arena; /* The request may point into it. */
    struct api_outcome outcome;

    (void)previous;
    *client->error = (struct error){0};
    client->arena = (struct arena){.size_max = ARENA_MAX};
    client->result = blocking_call_send(
        client->env, client->client, ask, &client->arena, &outcome, client->error);
    client->response = doc_null();
    if (client->result == ERR_OK && outcome.result != ERR_OK) {
        client->result = error_set(client->error, outcome.result, "%s", outcome.text);
    } else if (client->result == ERR_OK && outcome.doc != NULL) {
        client->response = *outcome.doc;
    }
    error_prefix(client->error, "%s%s", api_client_address(client->client), path);
    return client->result;
}
