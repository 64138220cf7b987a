/* SPDX-License-Identifier: Apache-2.0 */
#include "api/front_impl.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/apply/exchange_deadline.h"
#include "api/audit/audit.h"
#include "api/core_subscriber.h"
#include "api/identity/revocation.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "security/rotation/retired_peer.h"
#include "writer/failure.h"

enum { TICK_MS = 1000 };

void front_drop_reply(struct exchange *exchange)
{
    struct exchange_reply *reply = exchange_reply(exchange);
    struct arena *arena = exchange_arena(exchange);
    bool is_read = text_is(exchange_head(exchange)->method, "GET");
    struct failure failure =
        is_read ? failure_make(arena, 429, "TooManyRequests", FRONT_UNREAD_TEXT)
                : failure_make(arena, 500, "InternalError",
                      "the request ended with status %u, but its response was dropped: %s",
                      reply->code, FRONT_UNREAD_TEXT);
    struct doc status;

    reply->code = failure.code;
    reply->content_type = "application/json";
    reply->cache_control = "no-cache, private";
    buffer_clear(&reply->headers);
    free(buffer_take(&reply->body, &(size_t){0}));
    if ((is_read && buffer_append(&reply->headers, "Retry-After: 1\r\n", 16) != ERR_OK) ||
        failure_doc(&failure, arena, &status) != ERR_OK ||
        doc_json_encode(&status, DOC_JSON_COMPACT, &reply->body) != ERR_OK) {
        buffer_clear(&reply->body); /* The status code is all that the client gets. */
    }
}

static void close_excess(struct front *front)
{
    struct front_connection *connection;

    while ((connection = front_admission_excess(front)) != NULL) {
        front_connection_end(connection);
    }
}

static void on_accepted(void *data, struct env_stream *stream)
{
    struct front *front = data;

    front_connection_begin(front, stream);
    close_excess(front);
}

static void review(struct front *front)
{
    struct list *next;

    for (struct list *link = front->connections.next; link != &front->connections; link = next) {
        next = link->next;
        front_connection_review(front_connection_of(link));
    }
}

static void follow_tls(struct front *front)
{
    const uint64_t renewals = front->tls != NULL ? retired_peer_renewals(front->tls) : 0;

    if (renewals != front->tls_renewals) {
        front->tls_renewals = renewals;
        review(front);
    }
}

static void on_batch(void *data, struct feed_batch *batch)
{
    struct front *front = data;
    bool has_revocations =
        feed_batch_is_reset(batch) || revocation_is_among(feed_batch_changes(batch));

    if (front->has_stopped) {
        feed_batch_unref(batch);
        return;
    }
    exchange_shared_push(&front->shared, batch);
    if (has_revocations) {
        review(front);
    }
}

/* -- The end ----------------------------------------------------------------------------------- */

static void on_stopped_due(struct env_job *job)
{
    struct front *front = LIST_ITEM(job, struct front, stopped);

    front->on_stopped(front->data);
}

/* Everything is closed and answered. */
static void try_to_stop(struct front *front)
{
    if (!front->is_stopping || front->has_stopped || front->shared.waiting > 0 ||
        beacon_see(&front->connections_count) > 0) {
        return;
    }
    if (front->shared.audit != NULL) {
        audit_flush(front->shared.audit);
    }
    if (front->shared.waiting > 0) {
        return;
    }
    front->has_stopped = true;
    env_timer_destroy(&front->timer);
    exchange_deadline_stop(&front->shared);
    exchange_shared_deinit(&front->shared);
    front->stopped.on_done = on_stopped_due;
    env_post(front->home, &front->stopped);
}

static void on_stop_due(struct env_job *job)
{
    struct front *front = LIST_ITEM(job, struct front, stop);

    front->is_stopping = true;
    if (front->drain.timer != NULL) {
        front_drain_finish(front);
    }
    env_listener_destroy(&front->listener);
    while (!list_is_empty(&front->connections)) {
        front_connection_end(front_connection_of(front->connections.next));
    }
    env_timer_start(front->timer, 1, 10); /* Looks whether all is answered. */
    try_to_stop(front);
}

void front_stop(struct front *front, struct env *home, void (*on_stopped)(void *data), void *data)
{
    front->home = home;
    front->on_stopped = on_stopped;
    front->data = data;
    front->stop.on_done = on_stop_due;
    env_post(front->env, &front->stop);
}

/* -- Life -------------------------------------------------------------------------------------- */

static void on_tick(void *data)
{
    struct front *front = data;
    uint64_t now_ms = env_now_ms(front->env);
    struct list seen;
    struct list *link;

    if (front->is_stopping) {
        try_to_stop(front);
        return;
    }
    follow_tls(front);
    close_excess(front);
    exchange_shared_tick(&front->shared);
    exchange_deadline_tick(&front->shared);
    front_admission_trim(front);
    list_init(&seen);
    for (link = list_pop_front(&front->connections); link != NULL;
         link = list_pop_front(&front->connections)) {
        list_push_back(&seen, link);
        front_connection_tick(front_connection_of(link), now_ms);
    }
    for (link = list_pop_front(&seen); link != NULL; link = list_pop_front(&seen)) {
        list_push_back(&front->connections, link);
    }
}

/* Without a listener yet. */
static struct front *make(struct env *env, struct core *core, struct tls_context *tls)
{
    struct front *front = calloc(1, sizeof *front);

    if (front == NULL) {
        return NULL;
    }
    front->env = env;
    front->core = core;
    front->tls = tls;
    list_init(&front->connections);
    list_init(&front->waiting);
    if (env_timer_create(env, on_tick, front, &front->timer) != ERR_OK) {
        free(front);
        return NULL;
    }
    return front;
}

static void unmake(struct front *front)
{
    env_timer_destroy(&front->timer);
    free(front);
}

static void start(struct front *front)
{
    exchange_shared_init(&front->shared, front->env, front->core,
        core_subscribe(front->core, front->env, on_batch, front));
    core_set_connections(front->core, front, &front->connections_count);
    env_timer_start(front->timer, TICK_MS, TICK_MS);
}

enum err front_create(struct env *env, struct core *core, struct tls_context *tls,
    const char *address, struct front **out_front, struct error *error)
{
    struct front *front = make(env, core, tls);
    enum err err;

    if (front == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    err = env_listen(env, address, on_accepted, front, &front->listener, error);
    if (err != ERR_OK) {
        unmake(front);
        return err;
    }
    snprintf(front->address, sizeof front->address, "%s", env_listener_address(front->listener));
    start(front);
    front->shared.address = front->address;
    *out_front = front;
    return ERR_OK;
}

static enum err create_like(
    struct front *first, struct env *env, bool is_listening, struct front **out_front)
{
    struct front *front = make(env, first->core, first->tls);
    enum err err = ERR_OK;

    if (front == NULL) {
        return ERR_NO_MEMORY;
    }
    if (is_listening) {
        err = env_listen_along(env, first->listener, on_accepted, front, &front->listener);
    }
    if (err != ERR_OK) {
        unmake(front);
        return err;
    }
    start(front);
    if (!is_listening) {
        core_allow_lag(front->core, front);
    }
    front->balancers = first->balancers;
    front->shared.aside = first->shared.aside;
    front->shared.token_key = first->shared.token_key;
    front->shared.authenticator = first->shared.authenticator;
    front->shared.access = first->shared.access;
    front->shared.seal_keys.base = first->shared.seal_keys.base;
    front->shared.signer = first->shared.signer;
    front->shared.user_tokens = first->shared.user_tokens;
    front->shared.external_ips = first->shared.external_ips;
    front->shared.address = first->shared.address;
    front->shared.node_tls = first->shared.node_tls;
    front->shared.pod_tls = first->shared.pod_tls;
    front->shared.proxy_tls = first->shared.proxy_tls;
    *out_front = front;
    return ERR_OK;
}

enum err front_create_beside(
    struct front *first, struct env *env, bool is_aside, struct front **out_front)
{
    enum err err = create_like(first, env, !is_aside, out_front);

    if (err == ERR_OK && is_aside) {
        first->shared.aside = &(*out_front)->shared;
    }
    return err;
}

enum err front_create_evaluator(struct front *first, struct env *env, struct front **out_front)
{
    enum err err = create_like(first, env, false, out_front);

    CHECK(first->shared.aside != NULL);
    if (err == ERR_OK) {
        first->shared.aside->evaluator = &(*out_front)->shared;
    }
    return err;
}

void front_set_token_key(struct front *front, const struct jwt_key *key)
{
    front->shared.token_key = key;
}

void front_set_authenticator(struct front *front, struct authenticator *authenticator)
{
    front->shared.authenticator = authenticator;
}

void front_set_access(struct front *front, const struct exchange_access_settings *settings)
{
    front->shared.access = *settings;
}

void front_set_balancers(struct front *front, struct bytes balancers)
{
    front->balancers = balancers;
}

enum err front_record_crash(struct front *front, uint64_t index)
{
    return front->shared.audit != NULL ? audit_record_crash(front->shared.audit, index)
                                       : ERR_NO_MEMORY;
}

void front_set_seal_keys(struct front *front, const struct seal_keys *keys)
{
    front->shared.seal_keys.base = keys;
}

void front_set_signer(struct front *front, struct signer *signer)
{
    front->shared.signer = signer;
}

void front_set_user_tokens(struct front *front, const struct user_tokens *tokens)
{
    front->shared.user_tokens = tokens;
}

void front_set_external_ips(struct front *front, bool is_denied, uint16_t peer_port)
{
    front->shared.external_ips =
        (struct writing_external_ips){.is_denied = is_denied, .peer_port = peer_port};
}

void front_set_relay_tls(
    struct front *front, struct tls_context *node_tls, struct tls_context *pod_tls)
{
    front->shared.node_tls = node_tls;
    front->shared.pod_tls = pod_tls;
}

void front_set_proxy_tls(struct front *front, struct tls_context *proxy_tls)
{
    front->shared.proxy_tls = proxy_tls;
}

void front_set_address(struct front *front, const char *address)
{
    front->shared.address = address;
}

const char *front_address(const struct front *front)
{
    return front->address;
}

void front_destroy(struct front **pointer)
{
    struct front *front = *pointer;

    *pointer = NULL;
    if (front == NULL) {
        return;
    }
    CHECK(list_is_empty(&front->connections));
    if (!front->has_stopped) {
        env_listener_destroy(&front->listener);
        env_timer_destroy(&front->timer);
        exchange_deadline_stop(&front->shared);
        exchange_shared_deinit(&front->shared);
    }
    free(front);
}
