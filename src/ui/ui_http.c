/* SPDX-License-Identifier: Apache-2.0 */
#include "ui/ui_http.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/http/http_body.h"
#include "api/http/http_reason.h"
#include "base/text.h"
#include "base/try.h"
#include "ui/page_file.h"
#include "ui/team/ui_team.h"
#include "ui/ui_guard.h"

enum { HEAD_MAX = 1024, ARENA_MAX = 1 << 20, RESPONSE_MAX = 65 << 20 };

struct ui_http {
    struct ui_http_options options;
    struct env_listener *listener;
    struct ui_guard guard;
    char url[UI_HTTP_URL_MAX];
    struct list connections;
    uint32_t count;
};

/* A browser connection and, if its request is forwarded, the upstream connection. */
struct connection {
    struct ui_http *http;
    struct list link;
    struct env_stream *browser, *api;
    struct ui_team_call *call;
    struct env_timer *timer;
    struct buffer input;     /* Received bytes that are not parsed yet. */
    struct buffer head_text; /* Storage for `head`; empty until all headers arrive. */
    struct http_head head;
    struct http_body body;
    struct buffer text;      /* The request body. */
    struct buffer forwarded; /* The request that is forwarded to the API. */
    struct buffer response;  /* Response bytes being written to the browser. */
    unsigned writes;         /* Writes in flight; their buffers must stay valid. */
    bool is_served;          /* The request is complete or was rejected as malformed. */
    bool is_last;            /* Close the connection after the current write. */
};

/* Close the streams now, but free the memory only when no write is in flight. */
static void close_connection(struct connection *connection)
{
    if (connection->browser != NULL) {
        env_stream_destroy(&connection->browser);
        env_stream_destroy(&connection->api);
        ui_team_call_destroy(&connection->call);
        env_timer_destroy(&connection->timer);
        list_remove(&connection->link);
        connection->http->count--;
    }
    if (connection->writes == 0) {
        buffer_deinit(&connection->input);
        buffer_deinit(&connection->head_text);
        buffer_deinit(&connection->text);
        buffer_deinit(&connection->forwarded);
        buffer_deinit(&connection->response);
        free(connection);
    }
}

/* -- Responses --------------------------------------------------------------------------------- */

static void on_read_from_api(void *data, enum err result, struct bytes chunk);

static void on_written(void *data, enum err result)
{
    struct connection *connection = data;

    connection->writes--;
    if (connection->browser == NULL || result != ERR_OK || connection->is_last) {
        close_connection(connection);
        return;
    }
    buffer_clear(&connection->response);
    env_stream_read_start(connection->api, on_read_from_api, connection);
}

static void send_response(struct connection *connection)
{
    struct bytes part = buffer_bytes(&connection->response);

    if (env_stream_write(connection->browser, &part, 1, on_written, connection) != ERR_OK) {
        close_connection(connection);
        return;
    }
    connection->writes++;
}

/* Send a complete response with the security headers, then close the connection. */
static void send_reply(void *data, const struct ui_team_reply *reply)
{
    struct connection *connection = data;
    char head[HEAD_MAX];
    int size = snprintf(head, sizeof head,
        "HTTP/1.1 %u %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\nConnection: close\r\n"
        "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n"
        "Referrer-Policy: no-referrer\r\nCross-Origin-Resource-Policy: same-origin\r\n"
        "Cross-Origin-Opener-Policy: same-origin\r\n"
        "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
        "img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; "
        "frame-ancestors 'none'\r\n",
        reply->code, http_reason(reply->code), reply->type, reply->body.size);
    connection->is_last = true;
    if (buffer_append(&connection->response, head, (size_t)size) != ERR_OK ||
        buffer_append(&connection->response, reply->headers.base, reply->headers.size) != ERR_OK ||
        buffer_append(&connection->response, "\r\n", 2) != ERR_OK ||
        buffer_append(&connection->response, reply->body.base, reply->body.size) != ERR_OK) {
        close_connection(connection);
        return;
    }
    ui_team_call_destroy(&connection->call);
    send_response(connection);
}

static void respond(
    struct connection *connection, unsigned code, const char *type, struct bytes content)
{
    send_reply(connection, &(struct ui_team_reply){.code = code, .type = type, .body = content});
}

/* Respond with a Kubernetes Status, which the UI already knows how to show. `message` is not
 * escaped, so it must not contain user input. */
static void fail(struct connection *connection, unsigned code, const char *message)
{
    char text[HEAD_MAX];
    int size = snprintf(text, sizeof text,
        "{\"kind\":\"Status\",\"apiVersion\":\"v1\",\"status\":\"Failure\",\"message\":\"%s\","
        "\"reason\":\"Browse\",\"code\":%u}\n",
        message, code);

    respond(connection, code, "application/json", bytes_of(text, (size_t)size));
}

static void serve_file(struct connection *connection, const struct url *url)
{
    struct bytes name = url->segments_count == 0 ? bytes_of_string("index.html") : url->segments[0];

    for (const struct page_file *file = page_files; file->name != NULL; file++) {
        if (url->segments_count <= 1 && text_is(name, file->name)) {
            respond(connection, 200, file->type, file->content);
            return;
        }
    }
    fail(connection, 404, "Page not found.");
}

/* -- The API ----------------------------------------------------------------------------------- */

static void on_read_from_api(void *data, enum err result, struct bytes chunk)
{
    struct connection *connection = data;

    if (result != ERR_OK ||
        buffer_append(&connection->response, chunk.base, chunk.size) != ERR_OK) {
        close_connection(
            connection); /* The response has its own framing, so the browser detects truncation. */
        return;
    }
    env_stream_read_stop(connection->api);
    send_response(connection);
}

static void on_forwarded(void *data, enum err result)
{
    struct connection *connection = data;

    connection->writes--;
    if (connection->browser == NULL || result != ERR_OK) {
        close_connection(connection);
    }
}

static enum err write_request(struct connection *connection)
{
    struct bytes accept = http_head_value(&connection->head, "accept");
    char head[HEAD_MAX];
    int size = snprintf(head, sizeof head,
        " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nUser-Agent: reckon-browse/%s\r\n"
        "Accept: %.*s\r\nContent-Type: application/json\r\nContent-Length: %zu\r\n\r\n",
        RECKON_VERSION, accept.size < HEAD_MAX / 2 ? (int)accept.size : 0,
        (const char *)accept.base, connection->text.size);
    struct bytes parts[] = {connection->head.method, bytes_of_string(" "), connection->head.target,
        bytes_of(head, (size_t)size), buffer_bytes(&connection->text)};

    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        TRY(buffer_append(&connection->forwarded, parts[i].base, parts[i].size));
    }
    return ERR_OK;
}

static void forward(struct connection *connection)
{
    struct ui_http *http = connection->http;
    struct bytes part;
    enum err err = write_request(connection);

    if (err == ERR_OK) {
        err = http->options.connect(http->options.data, &connection->api);
    }
    part = buffer_bytes(&connection->forwarded);
    if (err == ERR_OK) {
        err = env_stream_write(connection->api, &part, 1, on_forwarded, connection);
    }
    if (err != ERR_OK) {
        fail(connection, 502, "kubectl proxy is not responding: restart reckon ui.");
        return;
    }
    connection->writes++;
    env_stream_read_start(connection->api, on_read_from_api, connection);
}

/* -- Requests ---------------------------------------------------------------------------------- */

static void serve(struct connection *connection)
{
    struct ui_decision decision;
    struct arena arena = {.size_max = ARENA_MAX};
    struct url url;

    env_timer_stop(connection->timer);
    if (connection->http->options.team != NULL) {
        env_timer_start(connection->timer, UI_HTTP_TEAM_TIMEOUT_MS, 0);
    }
    if (url_decode(connection->head.target, &arena, &url) != ERR_OK) {
        fail(connection, 400, "Invalid URL.");
        arena_deinit(&arena);
        return;
    }
    decision = ui_guard_check(&connection->http->guard, &connection->head, &url);
    if (decision.what == UI_API) {
        forward(connection);
    } else if (decision.what == UI_TEAM) {
        if (ui_team_serve(connection->http->options.team, &connection->head,
                buffer_bytes(&connection->text), send_reply, connection,
                &connection->call) != ERR_OK) {
            fail(connection, 503, "Out of memory.");
        }
    } else if (decision.what == UI_SESSION) {
        respond(connection, 200, "application/json", connection->http->options.session);
    } else if (decision.what == UI_FILE) {
        serve_file(connection, &url);
    } else {
        fail(connection, decision.code, decision.reason);
    }
    arena_deinit(&arena);
}

/* Parse the buffered input, and report whether the request is now complete. */
static enum err parse_request(struct connection *connection, bool *out_is_whole)
{
    struct bytes input = buffer_bytes(&connection->input);
    size_t size = connection->head_text.size > 0 ? 0 : http_head_size(input);
    enum err err = ERR_OK;

    *out_is_whole = false;
    if (size > 0) {
        err = buffer_append(&connection->head_text, input.base, size);
        buffer_consume(&connection->input, size);
        if (err == ERR_OK) {
            err = http_head_decode(buffer_bytes(&connection->head_text), &connection->head);
        }
        http_body_begin(&connection->body, &connection->head);
    }
    TRY(err);
    if (connection->head_text.size > 0) {
        err = http_body_take(&connection->body, &connection->input, &connection->text);
        *out_is_whole = http_body_is_whole(&connection->body);
    }
    return err;
}

static void on_read(void *data, enum err result, struct bytes chunk)
{
    struct connection *connection = data;
    bool is_whole = false;

    if (result != ERR_OK) {
        close_connection(connection);
        return;
    }
    if (connection->is_served) {
        return; /* Each connection serves only one request. */
    }
    result = buffer_append(&connection->input, chunk.base, chunk.size);
    if (result == ERR_OK) {
        result = parse_request(connection, &is_whole);
    }
    connection->is_served = is_whole || result != ERR_OK;
    if (result != ERR_OK) {
        fail(connection, result == ERR_TOO_BIG ? 413 : 400, "Malformed or oversized request.");
    } else if (is_whole) {
        serve(connection);
    }
}

static void on_timer_expired(void *data)
{
    close_connection(data);
}

static void on_accepted(void *data, struct env_stream *stream)
{
    struct ui_http *http = data;
    uint32_t count_max =
        http->options.team != NULL ? UI_HTTP_TEAM_CONNECTIONS_MAX : UI_HTTP_CONNECTIONS_MAX;
    struct connection *connection = http->count < count_max ? calloc(1, sizeof *connection) : NULL;

    if (connection == NULL || env_timer_create(http->options.env, on_timer_expired, connection,
                                  &connection->timer) != ERR_OK) {
        free(connection);
        env_stream_destroy(&stream);
        return;
    }
    connection->http = http;
    connection->browser = stream;
    buffer_init(&connection->input, HTTP_HEAD_SIZE_MAX + UI_HTTP_BODY_MAX);
    buffer_init(&connection->head_text, HTTP_HEAD_SIZE_MAX);
    buffer_init(&connection->text, UI_HTTP_BODY_MAX);
    buffer_init(&connection->forwarded, HTTP_HEAD_SIZE_MAX + UI_HTTP_BODY_MAX + HEAD_MAX);
    buffer_init(&connection->response, RESPONSE_MAX);
    list_push_back(&http->connections, &connection->link);
    http->count++;
    env_timer_start(connection->timer, UI_HTTP_TIMEOUT_MS, 0);
    env_stream_read_start(stream, on_read, connection);
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

static void init_guard(struct ui_http *http)
{
    const char *address = env_listener_address(http->listener);
    uint8_t entropy[UI_TOKEN_SIZE / 2];

    if (http->options.team != NULL) {
        http->guard.team_origin = ui_team_origin(http->options.team);
        (void)snprintf(http->url, sizeof http->url, "http://%s", address);
        return;
    }
    env_random(http->options.env, entropy, sizeof entropy);
    text_write_hex(bytes_of(entropy, sizeof entropy), http->guard.token);
    (void)snprintf(http->url, sizeof http->url, "http://%s/?token=%s", address, http->guard.token);
}

enum err ui_http_create(
    const struct ui_http_options *options, struct ui_http **out_http, struct error *error)
{
    struct ui_http *http = calloc(1, sizeof *http);
    enum err err;

    if (http == NULL) {
        return error_set(error, ERR_NO_MEMORY, "%s", err_text(ERR_NO_MEMORY));
    }
    http->options = *options;
    list_init(&http->connections);
    err = env_listen(options->env, options->address, on_accepted, http, &http->listener, error);
    if (err != ERR_OK) {
        free(http);
        return err;
    }
    init_guard(http);
    *out_http = http;
    return ERR_OK;
}

const char *ui_http_url(const struct ui_http *http)
{
    return http->url;
}

void ui_http_destroy(struct ui_http **pointer)
{
    struct ui_http *http = *pointer;

    *pointer = NULL;
    if (http == NULL) {
        return;
    }
    env_listener_destroy(&http->listener);
    while (!list_is_empty(&http->connections)) {
        close_connection(LIST_ITEM(http->connections.next, struct connection, link));
    }
    free(http);
}
