/* SPDX-License-Identifier: Apache-2.0 */
#include "server/review/review_host.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/env_posix_thread.h"
#include "base/trace.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "server/remote/json_poster.h"
#include "server/review/review_codec.h"

enum { CACHE_SIZE = 4096, CACHED_SIZE_MAX = 20 << 10, WARNING_PAUSE_MS = 10000, MS_PER_S = 1000 };
enum { FIRST_BACKOFF_MS = 500, TICK_MS = 100 };

struct cached {
    uint8_t hash[SHA256_SIZE];
    uint64_t end_ms;
    struct buffer response;
};

struct caller {
    struct env_job job;
    struct webhook *webhook;
    struct env_worker *worker; /* Created when it is first needed. */
    struct json_poster poster;
    struct review_request *request; /* NULL: idle. */
    struct list sharers;            /* Requests with the same token. They count as queued. */
    struct env_timer *timer;
    unsigned attempts;
    bool is_temporary;       /* The last call's failure is worth a retry. */
    uint64_t retry_after_ms; /* The pause that its response asked for. */
    uint64_t backoff_ms, due_ms, end_ms;
};

struct webhook {
    struct review_host *host;
    struct review_settings settings;
    struct caller callers[REVIEW_HOST_CALLS_MAX];
    struct list queue;
    unsigned queued;
    uint64_t next_warning_ms;
    struct cached cache[CACHE_SIZE]; /* Direct-mapped; a collision evicts the older response. */
};

struct review_host {
    struct review_client client;
    struct env *env;
    struct env_posix_thread *thread;
    struct beacon stop;
    struct webhook webhooks[REVIEW_KINDS];
};

static const char *const names[REVIEW_KINDS] = {"authentication", "authorization"};

static void answer(struct webhook *webhook, struct review_request *request)
{
    uint64_t now_ms = env_now_ms(webhook->host->env);

    if (request->error.code != ERR_OK) {
        error_prefix(&request->error, "the %s webhook failed", names[request->kind]);
    }
    if (request->error.code != ERR_OK && now_ms >= webhook->next_warning_ms) {
        webhook->next_warning_ms = now_ms + WARNING_PAUSE_MS;
        trace(TRACE_WARNING, "api", "%s", request->error.text);
    }
    request->job.on_done = request->on_done;
    env_post(request->home, &request->job);
}

/* -- The cache --------------------------------------------------------------------------------- */

static struct cached *slot_of(struct webhook *webhook, const struct review_request *request)
{
    uint32_t number;

    memcpy(&number, request->hash, sizeof number);
    return &webhook->cache[number % CACHE_SIZE];
}

static bool read_cache(struct webhook *webhook, struct review_request *request)
{
    const struct cached *slot = slot_of(webhook, request);

    return env_now_ms(webhook->host->env) < slot->end_ms &&
           memcmp(slot->hash, request->hash, SHA256_SIZE) == 0 &&
           review_codec_decode(request->kind, buffer_bytes(&slot->response), &request->arena,
               &request->status, NULL) == ERR_OK;
}

/* Cache only the status, because the rest of a webhook's response may contain the token. */
static void write_cache(struct webhook *webhook, struct review_request *request)
{
    struct cached *slot = slot_of(webhook, request);
    bool is_accepted =
        tree_is_true(&request->status, request->kind == REVIEW_TOKEN ? "authenticated" : "allowed");
    struct doc review = doc_object();
    struct tree tree = {.arena = &request->arena};

    SET_FIELD(&tree, &review, Object.status, request->status);
    buffer_deinit(&slot->response);
    *slot = (struct cached){.response.size_max = CACHED_SIZE_MAX};
    if (tree.err == ERR_OK &&
        doc_json_encode(&review, DOC_JSON_COMPACT, &slot->response) == ERR_OK) {
        memcpy(slot->hash, request->hash, SHA256_SIZE);
        slot->end_ms =
            env_now_ms(webhook->host->env) +
            (is_accepted ? webhook->settings.accepted_ttl_ms : webhook->settings.rejected_ttl_ms);
    }
}

/* -- Calls ------------------------------------------------------------------------------------- */

static enum err post_review(struct caller *caller)
{
    AUTO(buffer_deinit) struct buffer response = {.size_max = REVIEW_SIZE_MAX};
    struct review_request *request = caller->request;
    struct json_post post = {
        .body = request->body, .stop = &caller->webhook->host->stop, .response = &response};
    enum err err;

    TRY(json_poster_refresh(&caller->poster, &request->error));
    err = json_poster_post(&caller->poster, &post, &request->error);
    caller->is_temporary = post.is_reset || post.status == 429 || post.status == 500 ||
                           post.status == 503 || post.status == 504 ||
                           (post.status > 500 && post.retry_after_s > 0);
    caller->retry_after_ms = post.retry_after_s > 0 ? (uint64_t)post.retry_after_s * MS_PER_S : 0;
    TRY(err);
    if (post.status < 200 || post.status > 299) {
        return error_set(
            &request->error, ERR_UNAVAILABLE, "the response has the status %ld", post.status);
    }
    return review_codec_decode(
        request->kind, buffer_bytes(&response), &request->arena, &request->status, &request->error);
}

static void call(struct env_job *job)
{
    struct caller *caller = LIST_ITEM(job, struct caller, job);

    caller->is_temporary = false;
    if (post_review(caller) != ERR_OK) {
        json_poster_disconnect(&caller->poster);
    }
}

static struct caller *find_idle(struct webhook *webhook)
{
    for (unsigned i = 0; i < REVIEW_HOST_CALLS_MAX; i++) {
        if (webhook->callers[i].request == NULL) {
            return &webhook->callers[i];
        }
    }
    return NULL;
}

/* Start the webhook call. Returns false if the request was answered from the cache or has
 * failed. */
static bool start_call(struct caller *caller, struct review_request *request)
{
    struct review_host *host = caller->webhook->host;

    if (beacon_see(&host->stop) != 0) {
        (void)error_set(&request->error, ERR_SHUTDOWN, "the server is stopping");
    } else if (read_cache(caller->webhook, request)) {
        return false;
    } else if (env_now_ms(host->env) >= request->deadline_ms) {
        (void)error_set(&request->error, ERR_TIMEOUT, "timed out in the request queue");
    } else if (caller->worker == NULL &&
               env_worker_create(host->env, "review", &caller->worker) != ERR_OK) {
        (void)error_set(&request->error, ERR_NO_MEMORY, "cannot start a thread");
    } else {
        caller->request = request;
        caller->attempts = 1;
        caller->backoff_ms = FIRST_BACKOFF_MS;
        caller->end_ms = env_now_ms(host->env) + (uint64_t)REVIEW_HOST_SECONDS * MS_PER_S;
        env_worker_submit(caller->worker, &caller->job);
    }
    return caller->request != NULL;
}

/* Let `request` wait for a running call with the same token, if there is one. */
static bool share_call(struct webhook *webhook, struct review_request *request)
{
    for (unsigned i = 0; request->kind == REVIEW_TOKEN && i < REVIEW_HOST_CALLS_MAX; i++) {
        struct caller *caller = &webhook->callers[i];

        if (caller->request != NULL &&
            memcmp(caller->request->hash, request->hash, SHA256_SIZE) == 0) {
            list_push_back(&caller->sharers, &request->link);
            webhook->queued++;
            return true;
        }
    }
    return false;
}

static void run_queue(struct webhook *webhook)
{
    struct caller *caller;
    struct list *link;

    while (
        (caller = find_idle(webhook)) != NULL && (link = list_pop_front(&webhook->queue)) != NULL) {
        struct review_request *request = LIST_ITEM(link, struct review_request, link);

        webhook->queued--;
        if (!share_call(webhook, request) && !start_call(caller, request)) {
            answer(webhook, request);
        }
    }
}

static void finish_call(struct caller *caller)
{
    struct review_request *request = caller->request;
    struct list *link;

    caller->request = NULL;
    if (request->error.code == ERR_OK) {
        write_cache(caller->webhook, request);
    }
    while ((link = list_pop_front(&caller->sharers)) != NULL) {
        struct review_request *sharer = LIST_ITEM(link, struct review_request, link);

        sharer->error = request->error;
        if (sharer->error.code == ERR_OK &&
            doc_copy(&request->status, &sharer->arena, &sharer->status) != ERR_OK) {
            (void)error_set(&sharer->error, ERR_NO_MEMORY, "out of memory");
        }
        caller->webhook->queued--;
        answer(caller->webhook, sharer);
    }
    answer(caller->webhook, request);
    run_queue(caller->webhook);
}

/* The pause before a retry passes in short ticks, so that it does not delay a shutdown. */
static void on_tick(void *data)
{
    struct caller *caller = data;
    struct review_host *host = caller->webhook->host;

    if (beacon_see(&host->stop) != 0) {
        finish_call(caller);
    } else if (env_now_ms(host->env) < caller->due_ms) {
        env_timer_start(caller->timer, TICK_MS, 0);
    } else {
        caller->attempts++;
        caller->backoff_ms += caller->backoff_ms / 2;
        caller->request->error = (struct error){0};
        env_worker_submit(caller->worker, &caller->job);
    }
}

static void on_called(struct env_job *job)
{
    struct caller *caller = LIST_ITEM(job, struct caller, job);

    caller->due_ms =
        env_now_ms(caller->webhook->host->env) +
        (caller->retry_after_ms > caller->backoff_ms ? caller->retry_after_ms : caller->backoff_ms);
    if (caller->is_temporary && caller->attempts < REVIEW_HOST_ATTEMPTS_MAX &&
        caller->due_ms <= caller->end_ms) {
        on_tick(caller);
    } else {
        finish_call(caller);
    }
}

static void on_request_arrived(struct env_job *job)
{
    struct review_request *request = LIST_ITEM(job, struct review_request, job);
    struct review_host *host = LIST_ITEM(request->client, struct review_host, client);
    struct webhook *webhook = &host->webhooks[request->kind];
    enum err err = review_codec_encode(request->kind, webhook->settings.is_v1beta1, &request->spec,
        &request->arena, &request->body);

    if (err != ERR_OK) {
        (void)error_set(&request->error, err, "cannot encode the review: %s", err_text(err));
        answer(webhook, request);
        return;
    }
    sha256_of_parts(&request->body, 1, request->hash);
    if (read_cache(webhook, request)) {
        answer(webhook, request);
    } else if (webhook->queued == REVIEW_HOST_QUEUE_MAX) {
        (void)error_set(&request->error, ERR_TOO_MANY, "too many requests are queued");
        answer(webhook, request);
    } else if (!share_call(webhook, request)) {
        request->deadline_ms = env_now_ms(host->env) + (uint64_t)REVIEW_HOST_SECONDS * MS_PER_S;
        list_push_back(&webhook->queue, &request->link);
        webhook->queued++;
        run_queue(webhook);
    }
}

static void send_request(struct review_client *client, struct review_request *request)
{
    request->client = client;
    request->job.on_done = on_request_arrived;
    env_post(LIST_ITEM(client, struct review_host, client)->env, &request->job);
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

static enum err init_webhook(struct review_host *host, enum review_kind kind,
    const struct review_settings *settings, struct error *error)
{
    struct webhook *webhook = &host->webhooks[kind];
    enum err err = ERR_OK;

    webhook->host = host;
    webhook->settings = *settings;
    list_init(&webhook->queue);
    host->client.has_webhook[kind] = settings->path != NULL;
    for (unsigned i = 0; settings->path != NULL && err == ERR_OK && i < REVIEW_HOST_CALLS_MAX;
         i++) {
        struct caller *caller = &webhook->callers[i];

        *caller = (struct caller){.job = {.run = call, .on_done = on_called}, .webhook = webhook};
        list_init(&caller->sharers);
        if (env_timer_create(host->env, on_tick, caller, &caller->timer) != ERR_OK) {
            return error_set(error, ERR_NO_MEMORY, "out of memory");
        }
        err = json_poster_init(
            &caller->poster, host->env, settings->path, REVIEW_HOST_SECONDS, error);
    }
    if (err != ERR_OK) {
        error_prefix(error, "the %s webhook", names[kind]);
    }
    return err;
}

enum err review_host_create(const struct review_settings settings[REVIEW_KINDS],
    struct review_host **out_host, struct error *error)
{
    struct review_host *host;
    enum err err = ERR_OK;

    if (settings[REVIEW_TOKEN].path == NULL && settings[REVIEW_ACCESS].path == NULL) {
        return ERR_OK;
    }
    host = calloc(1, sizeof *host);
    if (host == NULL || env_posix_create(&host->env) != ERR_OK) {
        free(host);
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    host->client.send = send_request;
    for (unsigned kind = 0; err == ERR_OK && kind < REVIEW_KINDS; kind++) {
        err = init_webhook(host, kind, &settings[kind], error);
    }
    if (err == ERR_OK && env_posix_thread_start(host->env, "review", &host->thread) != ERR_OK) {
        err = error_set(error, ERR_NO_MEMORY, "cannot start a thread");
    }
    if (err != ERR_OK) {
        review_host_destroy(&host);
        return err;
    }
    *out_host = host;
    return ERR_OK;
}

struct review_client *review_host_client(struct review_host *host)
{
    return host != NULL ? &host->client : NULL;
}

void review_host_close(struct review_host *host)
{
    if (host != NULL) {
        beacon_show(&host->stop, 1);
    }
}

void review_host_destroy(struct review_host **pointer)
{
    struct review_host *host = *pointer;

    *pointer = NULL;
    if (host == NULL) {
        return;
    }
    review_host_close(host);
    env_posix_thread_stop(&host->thread);
    for (unsigned kind = 0; kind < REVIEW_KINDS; kind++) {
        for (unsigned i = 0; i < REVIEW_HOST_CALLS_MAX; i++) {
            env_worker_destroy(&host->webhooks[kind].callers[i].worker);
            env_timer_destroy(&host->webhooks[kind].callers[i].timer);
            json_poster_deinit(&host->webhooks[kind].callers[i].poster);
        }
    }
    env_posix_destroy(&host->env);
    for (unsigned kind = 0; kind < REVIEW_KINDS; kind++) {
        for (unsigned i = 0; i < CACHE_SIZE; i++) {
            buffer_deinit(&host->webhooks[kind].cache[i].response);
        }
    }
    free(host);
}
