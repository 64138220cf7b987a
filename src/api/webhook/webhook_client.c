/* SPDX-License-Identifier: Apache-2.0 */
#include "api/webhook/webhook_client.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/webhook/webhook_client_impl.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "base/utf8.h"
#include "base/uuid.h"
#include "security/pki.h"
#include "writer/webhook/webhook_review.h"

enum {
    TICK_MS = 1000,
    MS_PER_S = 1000,
    POOLS_MAX = 1 << 16,
    RETRIES_MAX = 2,
    REPEATS_MAX = 10, /* Maximum resends for redirects and Retry-After, as in client-go. */
    MESSAGE_MAX = 2048,
    HEADERS_MAX = 256,
    /* After a larger call, the connection is closed to free its buffers. */
    KEPT_SIZE_MAX = 256 << 10,
};

struct webhook_client {
    struct webhook_client_options options;
    struct map pools;
    struct list batches;
    struct env_timer *timer; /* Runs while there are pools. */
};

/* One call, from its queue to its response. */
struct transfer {
    struct list link;       /* In webhook_batch.transfers. */
    struct list queue_link; /* In webhook_pool.queue while it has no connection. */
    struct webhook_batch *batch;
    struct webhook_call *call;
    struct webhook_pool *pool;
    struct pool_connection *connection;
    struct env_timer *timer; /* The call's timeout, started when it first gets a connection. */
    struct env_timer *pause; /* Delays the resend after a Retry-After response. */
    char *redirect;          /* The target of a redirect, or NULL. */
    uint64_t queued_ns;
    size_t request_size;
    unsigned retries, repeats;
    char uid[UUID_TEXT_SIZE + 1];
};

static void serve_queue(struct webhook_pool *pool);

/* -- The end of a transfer --------------------------------------------------------------------- */

static void close_connection(struct transfer *transfer, bool has_failed)
{
    if (transfer->connection != NULL) {
        webhook_pool_close(transfer->pool, transfer->connection, has_failed);
        transfer->connection = NULL;
    }
}

static void destroy_transfer(struct transfer *transfer)
{
    close_connection(transfer, false);
    list_remove(&transfer->link);
    list_remove(&transfer->queue_link);
    env_timer_destroy(&transfer->timer);
    env_timer_destroy(&transfer->pause);
    free(transfer->redirect);
    free(transfer);
}

/* Finish a call that has its result. After the last one, a timer calls the batch's on_done. */
static void complete(struct transfer *transfer)
{
    const struct webhook_client_options *options = transfer->pool->options;
    struct webhook_batch *batch = transfer->batch;

    webhook_client_metrics_record(
        options->metrics, transfer->call, env_now_ns(options->env) - transfer->queued_ns);
    destroy_transfer(transfer);
    if (list_is_empty(&batch->transfers)) {
        batch->result = ERR_OK;
        env_timer_start(batch->timer, 0, 0);
    }
}

static void fail(struct transfer *transfer, const char *why, const char *addition)
{
    const struct webhook_target *target = &transfer->call->target;
    const struct webhook_pool *pool = transfer->pool;
    char text[MESSAGE_MAX];

    (void)snprintf(text, sizeof text, "%sPost \"https://%.*s%.*s?timeout=%us\": %s%s",
        target->type == WEBHOOK_CONVERSION ? "" : "failed to call webhook: ",
        TEXT_OF(pool->authority), TEXT_OF(pool->path), target->timeout_s, why, addition);
    close_connection(transfer, true);
    webhook_cache_finish(transfer->batch->cache, transfer->call, WEBHOOK_FAILED,
        bytes_of(text, utf8_valid_size(bytes_of_string(text))), (struct bytes){0});
    complete(transfer);
}

static void fail_expired_in_queue(struct webhook_pool *pool)
{
    enum { NS_PER_MS = 1000000 };
    uint64_t now_ns = env_now_ns(pool->options->env);

    while (!list_is_empty(&pool->queue)) {
        struct transfer *transfer = LIST_ITEM(pool->queue.next, struct transfer, queue_link);

        if ((now_ns - transfer->queued_ns) / NS_PER_MS <
            (uint64_t)transfer->call->target.timeout_s * MS_PER_S) {
            return;
        }
        fail(transfer, "context deadline exceeded", "");
    }
}

static void on_transfer_expired(void *data)
{
    struct transfer *transfer = data;
    struct webhook_pool *pool = transfer->pool;

    fail(transfer, "context deadline exceeded",
        transfer->connection == NULL
            ? ""
            : api_connection_tunnel_failure(transfer->connection->connection));
    fail_expired_in_queue(pool);
    serve_queue(pool);
}

/* -- Responses --------------------------------------------------------------------------------- */

static void on_progress(void *data, struct http_reply *reply, struct buffer *body)
{
    struct transfer *transfer = data;
    struct webhook_pool *pool = transfer->pool;

    (void)reply;
    if (body->size > WEBHOOK_RESPONSE_SIZE_MAX) {
        fail(transfer, "the response is larger than the limit of 16 MiB", "");
        serve_queue(pool);
    }
}

static void on_pause_ended(void *data)
{
    struct transfer *transfer = data;

    list_push_front(&transfer->pool->queue, &transfer->queue_link);
    serve_queue(transfer->pool);
}

/* Schedule the call again if the response asks for that. The call's timeout keeps running. */
static bool schedule_repeat(struct transfer *transfer)
{
    struct api_connection *connection = transfer->connection->connection;
    const struct http_reply *reply = api_connection_reply(connection);
    struct bytes target =
        http_reply_redirect(reply, api_connection_head(connection), transfer->pool->authority);
    struct env *env = transfer->pool->options->env;

    if (transfer->repeats == REPEATS_MAX || (target.size == 0 && !http_reply_is_throttled(reply))) {
        return false;
    }
    if (transfer->pause == NULL &&
        env_timer_create(env, on_pause_ended, transfer, &transfer->pause) != ERR_OK) {
        return false;
    }
    if (target.size > 0) {
        free(transfer->redirect);
        if (asprintf(&transfer->redirect, "%.*s", TEXT_OF(target)) < 0) {
            transfer->redirect = NULL;
            return false;
        }
    }
    transfer->repeats++;
    env_timer_start(transfer->pause, target.size > 0 ? 0 : reply->retry_after_s * MS_PER_S, 0);
    return true;
}

static void take_response(struct transfer *transfer)
{
    struct api_connection *connection = transfer->connection->connection;
    struct bytes body = buffer_bytes(api_connection_body(connection));
    bool is_repeated = schedule_repeat(transfer);

    if (!is_repeated) {
        webhook_review_decode(transfer->batch->cache, transfer->call,
            bytes_of_string(transfer->uid), api_connection_reply(connection)->code, body);
    }
    if (api_connection_is_idle(connection) && transfer->request_size + body.size <= KEPT_SIZE_MAX) {
        webhook_pool_keep(transfer->pool, transfer->connection);
        transfer->connection = NULL;
    }
    close_connection(transfer, false);
    if (!is_repeated) {
        complete(transfer);
    }
}

/* Retry if a reused connection gave no response, since the webhook may have just closed it, or if
 * the request was never sent and the Service may have another endpoint. */
static bool is_worth_retrying(const struct transfer *transfer, bool is_sent)
{
    const struct pool_connection *connection = transfer->connection;

    if (transfer->retries == RETRIES_MAX) {
        return false;
    }
    return connection->is_reused ? api_connection_reply(connection->connection)->code == 0
                                 : !is_sent && transfer->pool->backends.count != 1;
}

static void on_ended(void *data, enum err result, const char *text, bool is_sent)
{
    struct transfer *transfer = data;
    struct webhook_pool *pool = transfer->pool;

    if (result == ERR_OK) {
        take_response(transfer);
    } else if (is_worth_retrying(transfer, is_sent)) {
        transfer->retries++;
        close_connection(transfer, true);
        list_push_front(&pool->queue, &transfer->queue_link);
    } else {
        fail(transfer, text, "");
    }
    serve_queue(pool);
}

static const struct api_connection_hooks hooks = {.on_progress = on_progress, .on_ended = on_ended};

/* -- Requests ---------------------------------------------------------------------------------- */

static const struct seal_key *find_key(void *data, const uint8_t id[SEAL_ID_SIZE])
{
    const struct webhook_pool *pool = data;

    return seal_keys_find(pool->options->seal_keys, *pool->options->view, id);
}

static enum err post(struct transfer *transfer, struct bytes body)
{
    const struct webhook_pool *pool = transfer->pool;
    struct bytes path = pool->path;
    char query[HEADERS_MAX] = "", headers[HEADERS_MAX];

    if (transfer->redirect != NULL) {
        path = bytes_of_string(transfer->redirect);
    } else {
        (void)snprintf(query, sizeof query, "?timeout=%us", transfer->call->target.timeout_s);
    }
    (void)snprintf(headers, sizeof headers,
        "\r\nUser-Agent: reckon/" RECKON_VERSION "\r\nAccept: application/json, */*\r\n"
        "Content-Type: application/json\r\nContent-Length: %zu\r\n\r\n",
        body.size);
    {
        const struct bytes parts[] = {bytes_of_string("POST "), path, bytes_of_string(query),
            bytes_of_string(" HTTP/1.1\r\nHost: "), pool->authority,
            bytes_of_string(pool->authorization.size > 0 ? "\r\nAuthorization: " : ""),
            pool->authorization, bytes_of_string(headers), body};

        return api_connection_ask(transfer->connection->connection, parts,
            sizeof parts / sizeof parts[0], false, transfer);
    }
}

static enum err start(struct transfer *transfer)
{
    AUTO(pki_secret_deinit) struct buffer body = {.size_max = API_CONNECTION_OUTPUT_MAX};
    const struct secret_keys keys = {.find = find_key, .data = transfer->pool};
    struct env *env = transfer->pool->options->env;
    uint8_t uid[UUID_SIZE];
    enum err err;

    if (transfer->timer == NULL) {
        TRY(env_timer_create(env, on_transfer_expired, transfer, &transfer->timer));
        env_timer_start(transfer->timer, (uint64_t)transfer->call->target.timeout_s * MS_PER_S, 0);
    }
    uuid_make(env, uid);
    uuid_write(uid, transfer->uid);
    err = webhook_review_encode(transfer->call, bytes_of_string(transfer->uid), &keys, &body);
    transfer->request_size = body.size;
    TRY(err);
    return post(transfer, buffer_bytes(&body));
}

/* Start the transfers at the head of the queue, as far as there are connections. */
static void serve_queue(struct webhook_pool *pool)
{
    while (!list_is_empty(&pool->queue)) {
        struct transfer *transfer = LIST_ITEM(pool->queue.next, struct transfer, queue_link);
        struct error error = {0};
        enum err err;

        if (transfer->call->target.is_optional && webhook_pool_is_unreachable(pool)) {
            fail(transfer, "skipped until the webhook accepts connections again", "");
            continue;
        }
        err = webhook_pool_take(pool, &transfer->connection, &error);
        if (err == ERR_BUSY) {
            return;
        }
        list_remove(&transfer->queue_link);
        if (err != ERR_OK) {
            fail(transfer, error.text, "");
            continue;
        }
        err = start(transfer);
        if (err != ERR_OK) {
            fail(transfer, "cannot send the request: ", err_text(err));
        }
    }
}

/* -- Batches ----------------------------------------------------------------------------------- */

static struct webhook_pool *find_pool(
    struct webhook_client *client, const struct webhook_target *target)
{
    uint8_t key[SHA256_SIZE];
    struct webhook_pool *pool;

    webhook_pool_key(target, key);
    pool = map_get(&client->pools, bytes_of(key, sizeof key));
    if (pool != NULL) {
        return pool;
    }
    pool = webhook_pool_create(&client->options, &hooks, target);
    if (pool != NULL &&
        map_set(&client->pools, bytes_of(pool->key, sizeof pool->key), pool) != ERR_OK) {
        webhook_pool_destroy(pool);
        return NULL;
    }
    if (client->pools.count == 1) {
        env_timer_start(client->timer, TICK_MS, TICK_MS);
    }
    return pool;
}

void webhook_client_cancel(struct webhook_batch *batch)
{
    if (batch->timer == NULL) {
        return;
    }
    for (struct list *link = batch->transfers.next; link != &batch->transfers; link = link->next) {
        list_remove(&LIST_ITEM(link, struct transfer, link)->queue_link);
    }
    while (!list_is_empty(&batch->transfers)) {
        struct transfer *transfer = LIST_ITEM(batch->transfers.next, struct transfer, link);
        struct webhook_pool *pool = transfer->pool;

        destroy_transfer(transfer);
        serve_queue(pool);
    }
    list_remove(&batch->link);
    env_timer_destroy(&batch->timer);
}

static void on_batch_due(void *data)
{
    struct webhook_batch *batch = data;

    webhook_client_cancel(batch);
    batch->on_done(batch, batch->result);
}

static enum err add_transfer(
    struct webhook_client *client, struct webhook_batch *batch, struct webhook_call *call)
{
    struct webhook_pool *pool = find_pool(client, &call->target);
    struct transfer *transfer = pool == NULL ? NULL : calloc(1, sizeof *transfer);

    if (transfer == NULL) {
        return ERR_NO_MEMORY;
    }
    transfer->batch = batch;
    transfer->call = call;
    transfer->pool = pool;
    transfer->queued_ns = env_now_ns(client->options.env);
    pool->used_ms = env_now_ms(client->options.env);
    list_push_back(&batch->transfers, &transfer->link);
    list_push_back(&pool->queue, &transfer->queue_link);
    serve_queue(pool);
    return ERR_OK;
}

enum err webhook_client_send(struct webhook_client *client, struct webhook_batch *batch)
{
    struct webhook_call *call;
    uint32_t cursor = 0;
    enum err err = ERR_OK;

    TRY(env_timer_create(client->options.env, on_batch_due, batch, &batch->timer));
    list_init(&batch->transfers);
    list_push_back(&client->batches, &batch->link);
    while (err == ERR_OK && (call = webhook_cache_next_open(batch->cache, &cursor)) != NULL) {
        err = add_transfer(client, batch, call);
    }
    if (err != ERR_OK) {
        webhook_client_cancel(batch);
        return err;
    }
    batch->result = list_is_empty(&batch->transfers) ? ERR_OK : ERR_TIMEOUT;
    env_timer_start(batch->timer, batch->result == ERR_OK ? 0 : batch->timeout_ms, 0);
    return ERR_OK;
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

static void on_tick(void *data)
{
    struct webhook_client *client = data;
    uint64_t now_ms = env_now_ms(client->options.env);
    uint32_t cursor = 0;
    struct bytes key;
    void *pool;

    for (struct list *link = client->batches.next; link != &client->batches; link = link->next) {
        struct webhook_batch *batch = LIST_ITEM(link, struct webhook_batch, link);

        if (batch->is_unwanted != NULL && batch->is_unwanted(batch)) {
            batch->result = ERR_CANCELED;
            env_timer_start(batch->timer, 0, 0);
        }
    }
    while (map_next(&client->pools, &cursor, &key, &pool)) {
        if (webhook_pool_tick(pool, now_ms)) {
            serve_queue(pool);
        } else {
            (void)map_remove(&client->pools, key);
            webhook_pool_destroy(pool);
        }
    }
    if (client->pools.count == 0) {
        env_timer_stop(client->timer);
    }
}

enum err webhook_client_create(
    const struct webhook_client_options *options, struct webhook_client **out_client)
{
    struct webhook_client *client = calloc(1, sizeof *client);
    uint8_t seed[SIPHASH_KEY_SIZE];

    if (client == NULL) {
        return ERR_NO_MEMORY;
    }
    client->options = *options;
    list_init(&client->batches);
    env_random(options->env, seed, sizeof seed);
    map_init(&client->pools, seed, POOLS_MAX);
    if (env_timer_create(options->env, on_tick, client, &client->timer) != ERR_OK) {
        free(client);
        return ERR_NO_MEMORY;
    }
    *out_client = client;
    return ERR_OK;
}

void webhook_client_destroy(struct webhook_client **pointer)
{
    struct webhook_client *client = *pointer;
    uint32_t cursor = 0;
    struct bytes key;
    void *value;

    *pointer = NULL;
    if (client == NULL) {
        return;
    }
    /* Empty the queues first, so that canceling one batch cannot start another batch's calls. */
    while (map_next(&client->pools, &cursor, &key, &value)) {
        struct webhook_pool *pool = value;

        while (!list_is_empty(&pool->queue)) {
            list_remove(pool->queue.next);
        }
    }
    while (!list_is_empty(&client->batches)) {
        struct webhook_batch *batch = LIST_ITEM(client->batches.next, struct webhook_batch, link);

        batch->result = ERR_CANCELED;
        on_batch_due(batch);
    }
    for (cursor = 0; map_next(&client->pools, &cursor, &key, &value);) {
        (void)map_remove(&client->pools, key);
        webhook_pool_destroy(value);
    }
    map_deinit(&client->pools);
    env_timer_destroy(&client->timer);
    free(client);
}
