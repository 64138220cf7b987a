/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/dns/dns_server.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/dns/dns_server_impl.h"
#include "base/ip.h"
#include "base/try.h"

enum { ARENA_MAX = 1 << 20, RECORD_SIZE_MIN = 16 };

/* -- Replies ----------------------------------------------------------------------------------- */

/* A counter would give the same order to clients that ask in a pattern, such as A and then AAAA.
 * This is Knuth's linear congruential generator from MMIX. */
static uint32_t next_turn(struct dns_server *server)
{
    server->random = server->random * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(server->random >> 32);
}

static void reply(struct dns_request *request, const struct dns_answer *answer,
    const struct dns_upstream *upstream)
{
    struct dns_server *server = request->server;
    size_t room = request->stream == NULL ? request->query.room : DNS_MESSAGE_MAX;
    struct dns_upstream rotated = {0};

    if (upstream != NULL) {
        rotated = *upstream;
        rotated.turn = next_turn(server);
    }
    if (dns_message_write(&request->query, answer, &rotated,
            dns_table_serial(server->options.table), room, &server->reply) != ERR_OK) {
        return; /* The client will retry. */
    }
    dns_metrics_count(&server->metrics->responses, buffer_bytes(&server->reply),
        env_now_ns(server->options.env) - request->received_ns);
    if (request->stream != NULL) {
        dns_stream_reply(request->stream, buffer_bytes(&server->reply));
    } else {
        env_udp_send(server->udp, &request->peer, buffer_bytes(&server->reply));
    }
}

/* Look the query up in the cluster's records. Returns NULL if the name is not in our zones. */
static const struct dns_answer *find(struct dns_request *request, struct dns_answer *answer)
{
    struct dns_server *server = request->server;
    size_t room = request->stream == NULL ? request->query.room : DNS_MESSAGE_MAX;

    arena_reset(&server->arena);
    return dns_answer_find(server->options.table, &request->query.question, next_turn(server),
               (uint32_t)(room / RECORD_SIZE_MIN + 1), &server->arena, answer)
               ? answer
               : NULL;
}

/* -- Forwarding -------------------------------------------------------------------------------- */

static struct dns_upstream_query ask_of(
    struct dns_request *request, const struct dns_answer *answer)
{
    snprintf(request->left, sizeof request->left, "%s",
        answer != NULL ? answer->left : request->query.name);
    return (struct dns_upstream_query){
        .flags = request->query.flags, .question = {request->left, request->query.question.type}};
}

static struct dns_forwarder *forwarder_of(
    const struct dns_server *server, const struct dns_upstream_query *ask)
{
    const struct dns_server_options *options = &server->options;
    struct dns_forwarder *stub = options->on_stub_wanted == NULL
                                     ? NULL
                                     : options->on_stub_wanted(options->data, ask->question.name);

    return stub != NULL ? stub : options->forwarder;
}

void dns_request_drop(struct dns_request *request)
{
    dns_waiter_cancel(&request->waiter);
    list_remove(&request->link);
    dns_query_deinit(&request->query);
    free(request);
}

static void on_answered(struct dns_waiter *waiter, const struct dns_upstream *upstream)
{
    struct dns_request *request = LIST_ITEM(waiter, struct dns_request, waiter);
    struct dns_answer found;
    const struct dns_answer *answer = find(request, &found);
    const char *left = answer == NULL ? request->query.name : answer->left;

    /* Use the upstream reply only if it is for the name that still needs resolving. A CNAME's
     * target may have changed while the query was pending. */
    if (left != NULL && strcmp(left, request->left) == 0 && upstream->message.size > 0) {
        reply(request, answer, upstream);
    } else {
        reply(request, NULL, NULL);
    }
    dns_request_drop(request);
}

/* Forward the query upstream. Returns false if that is not possible. */
static bool forward(struct dns_request *request, const struct dns_upstream_query *ask)
{
    struct dns_server *server = request->server;

    request->waiter.on_answered = on_answered;
    if (dns_forwarder_submit(forwarder_of(server, ask), ask, &request->waiter) != ERR_OK) {
        return false;
    }
    list_push_back(&server->waiting, &request->link);
    server->spare = NULL;
    return true;
}

static void report_lookup(const struct dns_request *request, const struct dns_answer *answer)
{
    const struct dns_server_options *options = &request->server->options;
    struct ip client;

    if (options->on_name_found != NULL && request->stream == NULL && answer != NULL &&
        answer->count > 0 && env_udp_peer_ip(request->server->udp, &request->peer, &client)) {
        options->on_name_found(options->data, &client, request->query.question.name);
    }
}

/* Returns false if the query was forwarded and is still pending. */
static bool answer_now(struct dns_request *request)
{
    struct dns_upstream upstream;
    struct dns_answer found;
    const struct dns_answer *answer;
    struct dns_upstream_query ask;

    if (request->query.refusal != DNS_FOUND) {
        reply(request, NULL, NULL);
        return true;
    }
    answer = find(request, &found);
    report_lookup(request, answer);
    if (answer != NULL && answer->left == NULL) {
        reply(request, answer, NULL);
        return true;
    }
    ask = ask_of(request, answer);
    if (dns_forwarder_cached(forwarder_of(request->server, &ask), &ask, &upstream)) {
        reply(request, answer, &upstream);
        return true;
    }
    if (forward(request, &ask)) {
        return false;
    }
    reply(request, NULL, NULL);
    return true;
}

void dns_server_take(struct dns_server *server, struct bytes message, const struct env_peer *peer,
    struct dns_stream *stream)
{
    struct dns_request *request = server->spare;

    if (request == NULL) {
        request = server->spare = calloc(1, sizeof *request);
    }
    if (request == NULL || dns_message_decode(message, &request->query) != ERR_OK) {
        return;
    }
    server->metrics->udp_requests += stream == NULL;
    server->metrics->tcp_requests += stream != NULL;
    request->received_ns = env_now_ns(server->options.env);
    request->server = server;
    request->stream = stream;
    if (peer != NULL) {
        request->peer = *peer;
    }
    list_init(&request->link);
    if (answer_now(request)) {
        dns_query_deinit(&request->query);
    }
}

static void on_received(void *data, const struct env_peer *from, struct bytes message)
{
    dns_server_take(data, message, from, NULL);
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

/* Open the UDP socket, then the TCP listener. This can fail even with port 0, because the port
 * chosen for UDP may already be in use for TCP. */
static enum err open_sockets(struct dns_server *server, struct error *error)
{
    const struct dns_server_options *options = &server->options;

    TRY(env_udp_bind(options->env, options->address, on_received, server, &server->udp, error));
    return env_listen(options->env,
        options->tcp_address != NULL ? options->tcp_address : env_udp_address(server->udp),
        dns_server_accepted, server, &server->listener, error);
}

enum err dns_server_create(
    const struct dns_server_options *options, struct dns_server **out_server, struct error *error)
{
    struct dns_server *server = calloc(1, sizeof *server);
    enum err err;

    if (server == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    server->options = *options;
    server->metrics = dns_forwarder_metrics(options->forwarder);
    env_random(options->env, &server->random, sizeof server->random);
    list_init(&server->streams);
    list_init(&server->waiting);
    arena_init(&server->arena, ARENA_MAX);
    buffer_init(&server->reply, DNS_MESSAGE_MAX);
    err = env_timer_create(options->env, dns_server_close_idle, server, &server->timer);
    if (err == ERR_OK) {
        err = open_sockets(server, error);
    }
    if (err != ERR_OK) {
        dns_server_destroy(&server);
        return err;
    }
    *out_server = server;
    return ERR_OK;
}

void dns_server_destroy(struct dns_server **pointer)
{
    struct dns_server *server = *pointer;
    struct list *next;

    *pointer = NULL;
    if (server == NULL) {
        return;
    }
    env_udp_destroy(&server->udp);
    env_listener_destroy(&server->listener);
    env_timer_destroy(&server->timer);
    dns_server_close_streams(server);
    for (struct list *link = server->waiting.next; link != &server->waiting; link = next) {
        next = link->next;
        dns_request_drop(LIST_ITEM(link, struct dns_request, link));
    }
    free(server->spare);
    arena_deinit(&server->arena);
    buffer_deinit(&server->reply);
    free(server);
}

const char *dns_server_address(const struct dns_server *server)
{
    return env_udp_address(server->udp);
}
