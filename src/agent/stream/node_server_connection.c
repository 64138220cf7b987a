/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/stream/node_server_impl.h"

#include <stdlib.h>

#include "agent/stream/command_session.h"
#include "agent/stream/figures_session.h"
#include "agent/stream/forward_session.h"
#include "agent/stream/host_log_session_linux.h"
#include "agent/stream/output_session.h"
#include "agent/stream/stream_status.h"
#include "agent/stream/tunnel_session.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"

enum { ARENA_MAX = 1 << 20 };

/*
 *   HEAD ──▶ SERVING       the request was read; what comes is the session's
 *    ├─▶ ASKING ─▶ ▲       the guard finds out who asks; what comes is kept
 *    └──────┴─▶ REFUSED    it was answered, nothing more is looked at
 */
enum phase { HEAD, ASKING, SERVING, REFUSED };

struct node_connection {
    struct list link; /* In node_server.connections. */
    struct node_server *server;
    struct tls_pipe *pipe;
    struct env_timer *timer; /* Ends what is no request. */
    struct buffer input;     /* Until it is served: the head, as far as it has come, and more. */
    size_t head_size;        /* Once it is whole. */
    struct node_plea *plea;  /* While ASKING. */
    /* The request is decoded once, so that the one which is served is the one that was authorized.
     */
    struct node_request request;
    struct error invalid; /* Why there is no `request`. Only an authorized client is told. */
    struct arena arena;   /* Holds the request's strings until it is served. */
    enum phase phase;
    struct session *session;
};

struct node_connection *node_connection_of(struct list *link)
{
    return LIST_ITEM(link, struct node_connection, link);
}

void node_connection_end(struct node_connection *connection)
{
    list_remove(&connection->link);
    connection->server->connections_count--;
    node_guard_cancel(&connection->plea);
    if (connection->session != NULL) {
        connection->session->ops->leave(connection->session);
    }
    tls_pipe_destroy(&connection->pipe);
    env_timer_destroy(&connection->timer);
    buffer_deinit(&connection->input);
    arena_deinit(&connection->arena);
    free(connection);
}

static void refuse(struct node_connection *connection, const struct error *error)
{
    AUTO(buffer_deinit) struct buffer reply = {0};
    struct bytes all;

    connection->phase = REFUSED;
    buffer_init(&reply, 2 * STREAM_STATUS_SIZE_MAX);
    if (stream_status_reply(error, &reply) == ERR_OK) {
        all = buffer_bytes(&reply);
        tls_pipe_write(connection->pipe, &all, 1);
    }
    tls_pipe_end(connection->pipe);
}

bool node_connection_is_revoked(const struct node_connection *connection)
{
    const struct node_server_options *options = &connection->server->options;
    const struct pki_identity *peer = tls_pipe_peer(connection->pipe);

    return options->is_revoked != NULL && peer != NULL && options->is_revoked(options->data, peer);
}

static void answer_health(struct node_connection *connection)
{
    static const char reply[] = "HTTP/1.1 200 OK\r\nContent-Type: text/plain; charset=utf-8\r\n"
                                "Content-Length: 2\r\nConnection: close\r\n\r\nok";
    struct bytes all = bytes_of_string(reply);

    connection->phase = REFUSED;
    tls_pipe_write(connection->pipe, &all, 1);
    tls_pipe_end(connection->pipe);
}

static void pass_input(struct node_connection *connection, struct bytes chunk)
{
    if (connection->phase == SERVING && connection->session->ops->on_input != NULL) {
        connection->session->ops->on_input(connection->session, chunk);
    }
}

static enum err begin_figures(
    struct node_connection *connection, const struct node_request *request, struct error *error)
{
    const struct node_server_options *server = &connection->server->options;
    const struct session_options options = {.pipe = connection->pipe};
    AUTO(buffer_deinit) struct buffer text = {.size_max = STATS_EXPORT_SIZE_MAX};
    enum err err = request->kind == NODE_REQUEST_SLIS
                       ? health_metrics_write(&connection->server->health, &text)
                   : server->on_figures_asked == NULL
                       ? ERR_UNSUPPORTED
                       : server->on_figures_asked(server->data, request->form, &text);

    if (err == ERR_OK) {
        err = figures_session_create(&options,
            request->form == STATS_EXPORT_SUMMARY ? "application/json"
                                                  : "text/plain; version=0.0.4; charset=utf-8",
            &text, &connection->session);
    }
    return err == ERR_OK ? err
                         : error_set(error, err, "cannot export the metrics: %s", err_text(err));
}

static enum err begin_document(
    struct node_connection *connection, const struct node_request *request, struct error *error)
{
    const struct node_server_options *server = &connection->server->options;
    const struct session_options options = {.pipe = connection->pipe};
    AUTO(buffer_deinit) struct buffer text = {.size_max = STATS_EXPORT_SIZE_MAX};
    enum err err = server->on_document_asked == NULL
                       ? ERR_NOT_FOUND
                       : server->on_document_asked(server->data, request->kind, &text);

    if (err == ERR_OK) {
        err = figures_session_create(&options, "application/json", &text, &connection->session);
    }
    return err == ERR_OK ? err
                         : error_set(error, err, "cannot send the response: %s", err_text(err));
}

static enum err begin_session(struct node_connection *connection, const struct http_head *head,
    const struct node_request *request, struct error *error)
{
    const struct node_server_options *server = &connection->server->options;
    struct stream_target target;
    struct session_options options = {.shared = &connection->server->shared,
        .head = head,
        .request = request,
        .target = &target,
        .pipe = connection->pipe};
    enum err err = server->on_target_asked(server->data, request, &target, error);

    if (err != ERR_OK) {
        return err;
    }
    switch (request->kind) {
    case NODE_REQUEST_OUTPUT:
        return output_session_create(&options, &connection->session, error);
    case NODE_REQUEST_EXEC:
    case NODE_REQUEST_ATTACH:
        return command_session_create(&options, &connection->session, error);
    case NODE_REQUEST_FORWARD:
        return forward_session_create(&options, &connection->session, error);
    case NODE_REQUEST_TUNNEL:
        return tunnel_session_create(&options, &connection->session, error);
    default:
        break;
    }
    return error_set(error, ERR_UNSUPPORTED, "unsupported session type");
}

static enum err serve(
    struct node_connection *connection, const struct http_head *head, struct error *error)
{
    const struct node_request *request = &connection->request;

    if (connection->invalid.code != ERR_OK) {
        *error = connection->invalid;
        return error->code;
    }
    if (request->kind == NODE_REQUEST_HEALTH) {
        health_metrics_record(&connection->server->health, HEALTH_HEALTHZ, HEALTH_PING, true);
        answer_health(connection);
        return ERR_OK;
    }
    connection->phase = SERVING;
    switch (request->kind) {
    case NODE_REQUEST_FIGURES:
    case NODE_REQUEST_SLIS:
        return begin_figures(connection, request, error);
    case NODE_REQUEST_PODS:
    case NODE_REQUEST_CONFIG:
        return begin_document(connection, request, error);
    case NODE_REQUEST_HOST_LOG:
        return host_log_session_create(
            &(struct session_options){.request = request, .pipe = connection->pipe},
            connection->server->options.logs_dir, &connection->session, error);
    default:
        return begin_session(connection, head, request, error);
    }
}

/* Who asks may: begin to work. What came behind the head is the session's. */
static void admit(struct node_connection *connection, const struct http_head *head)
{
    AUTO(buffer_deinit) struct buffer input = connection->input;
    size_t size = connection->head_size;
    struct error error = {0};
    enum err err;

    connection->input = (struct buffer){0};
    err = serve(connection, head, &error);
    arena_deinit(&connection->arena);
    if (err != ERR_OK) {
        refuse(connection, &error);
    } else if (size < input.size) {
        pass_input(connection, bytes_of(input.base + size, input.size - size));
    }
}

/* -- Who asks ---------------------------------------------------------------------------------- */

static void on_decided(void *data, const struct error *outcome)
{
    struct node_connection *connection = data;
    struct http_head head;

    connection->plea = NULL;
    env_timer_stop(connection->timer);
    if (outcome->code != ERR_OK) {
        refuse(connection, outcome);
        return;
    }
    CHECK(http_head_decode(bytes_of(connection->input.base, connection->head_size), &head) ==
          ERR_OK); /* It was read before. */
    admit(connection, &head);
}

static struct bytes token_of(const struct http_head *head)
{
    static const char scheme[] = "bearer ";
    struct bytes value = http_head_value(head, "authorization");
    size_t size = strlen(scheme);

    return value.size > size && text_is_alike(bytes_of(value.base, size), scheme)
               ? text_trim(bytes_of(value.base + size, value.size - size))
               : bytes_of(NULL, 0);
}

/* Whether it may all without being asked for more. ERR_UNAUTHORIZED: nobody may with that. */
static enum err look_at(const struct node_connection *connection, const struct http_head *head,
    struct node_guard_question *question, bool *out_may)
{
    const struct pki_identity *peer = tls_pipe_peer(connection->pipe);
    bool has_certificate = peer != NULL && peer->role != PKI_ROLE_ANONYMOUS;

    *out_may = connection->server->options.tls == NULL ||
               (has_certificate && (peer->role == PKI_ROLE_SERVER ||
                                       strcmp(peer->common_name, NODE_SERVER_CLIENT) == 0));
    question->peer = has_certificate ? peer : NULL;
    question->token = token_of(head);
    return node_connection_is_revoked(connection) ||
                   (!*out_may && !has_certificate && question->token.size == 0)
               ? ERR_UNAUTHORIZED
               : ERR_OK;
}

static enum err authorize(
    struct node_connection *connection, const struct http_head *head, struct error *error)
{
    struct node_guard *guard = connection->server->guard;
    struct node_guard_question question = {0};
    bool may;
    enum err err = look_at(connection, head, &question, &may);

    if (err != ERR_OK) {
        return error_set(error, err, "Unauthorized");
    }
    err = node_request_decode(head, env_wall_ms(connection->server->options.env),
        &connection->arena, &connection->request, &connection->invalid);
    question.verb = node_request_right(
        head->method, err == ERR_OK ? &connection->request : NULL, question.parts);
    if (may) {
        admit(connection, head);
        return ERR_OK;
    }
    if (guard == NULL) {
        return error_set(error, ERR_FORBIDDEN, "only the API server may access this node");
    }
    connection->phase = ASKING;
    env_timer_start(connection->timer, NODE_SERVER_HEAD_MS, 0);
    err = node_guard_ask(guard, &question, on_decided, connection, &connection->plea);
    return err == ERR_OK ? err : error_set(error, err, "cannot authenticate the client");
}

/* The head is whole. */
static enum err begin(struct node_connection *connection, struct error *error)
{
    struct http_head head;
    enum err err = http_head_decode(bytes_of(connection->input.base, connection->head_size), &head);

    if (err != ERR_OK) {
        return error_set(error, err, "cannot parse the request: %s", err_text(err));
    }
    if (head.has_body) {
        return error_set(error, ERR_INVALID, "the request must not have a body");
    }
    return authorize(connection, &head, error);
}

/* -- What the pipe tells ----------------------------------------------------------------------- */

static void on_opened(void *data)
{
    struct node_connection *connection = data;

    env_timer_start(connection->timer, NODE_SERVER_HEAD_MS, 0);
}

static void on_input(void *data, struct bytes chunk)
{
    struct node_connection *connection = data;
    struct error error = {0};
    enum err err;

    pass_input(connection, chunk);
    if (connection->phase != HEAD && connection->phase != ASKING) {
        return;
    }
    err = buffer_append(&connection->input, chunk.base, chunk.size);
    if (err == ERR_OK && connection->phase == ASKING) {
        return;
    }
    connection->head_size = err == ERR_OK ? http_head_size(buffer_bytes(&connection->input)) : 0;
    if (err == ERR_OK && connection->head_size == 0 &&
        connection->input.size <= HTTP_HEAD_SIZE_MAX) {
        return;
    }
    env_timer_stop(connection->timer);
    if (connection->head_size == 0 || connection->head_size > HTTP_HEAD_SIZE_MAX) {
        node_guard_cancel(&connection->plea);
        err = error_set(&error, ERR_TOO_BIG, "the request headers are too large");
    } else {
        err = begin(connection, &error);
    }
    if (err != ERR_OK) {
        refuse(connection, &error);
    }
}

static void on_drained(void *data)
{
    struct node_connection *connection = data;

    if (connection->phase == SERVING) {
        connection->session->ops->on_drained(connection->session);
    }
}

static void on_closed(void *data, enum err result)
{
    (void)result;
    node_connection_end(data);
}

static const struct tls_pipe_hooks hooks = {
    .on_opened = on_opened, .on_input = on_input, .on_drained = on_drained, .on_closed = on_closed};

static void on_timer_expired(void *data)
{
    node_connection_end(data);
}

void node_connection_exited(struct node_connection *connection, const char *container_id)
{
    if (connection->phase == SERVING && connection->session->ops->on_exited != NULL) {
        connection->session->ops->on_exited(connection->session, container_id);
    }
}

void node_connection_begin(struct node_server *server, struct env_stream *stream)
{
    struct node_connection *connection = calloc(1, sizeof *connection);
    enum err err;

    if (connection == NULL) {
        env_stream_destroy(&stream);
        return;
    }
    connection->server = server;
    arena_init(&connection->arena, ARENA_MAX);
    buffer_init(&connection->input, 2 * HTTP_HEAD_SIZE_MAX);
    list_push_back(&server->connections, &connection->link);
    server->connections_count++;
    err = env_timer_create(server->options.env, on_timer_expired, connection, &connection->timer);
    if (err != ERR_OK) {
        env_stream_destroy(&stream);
    } else {
        err = tls_pipe_create(server->options.env, server->options.tls, stream, &hooks, connection,
            &connection->pipe);
    }
    if (err != ERR_OK) {
        node_connection_end(connection);
    }
}
