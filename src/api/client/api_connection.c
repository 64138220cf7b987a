/* SPDX-License-Identifier: Apache-2.0 */
#include "api/client/api_connection.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/client/proxy_url.h"
#include "base/check.h"
#include "base/text.h"
#include "security/pki.h"

enum { READ_SIZE = 16 << 10, INPUT_MAX = 256 << 10, TEXT_MAX = 2 * ENV_ADDRESS_MAX + 800 };
enum { NOTE_MAX = ENV_ADDRESS_MAX + 400, HTTP_SWITCHING_PROTOCOLS = 101, HTTP_BAD_GATEWAY = 502 };

enum phase { CONNECTING, IDLE, ASKING, BROKEN };

struct api_connection {
    struct api_connection_options options;
    char address[ENV_ADDRESS_MAX];
    struct env_stream *stream;     /* NULL while there is a tunnel. */
    struct api_connection *tunnel; /* To an agent or proxy; its response body is our stream. */
    char *tunnel_name;             /* What the agent's certificate must say. */
    char *tunnel_failure;
    struct tls_session *tls;
    struct buffer output;  /* Ciphertext, or plaintext without TLS. */
    struct buffer pending; /* Plaintext that waits for the handshake. */
    struct buffer input;   /* Plaintext. */
    struct buffer body;
    struct buffer head; /* Text of the answer's head, until it was told. */
    struct http_reply reply;
    void *data; /* Of the request. */
    enum phase phase;
    bool is_asking; /* A request waits for its answer. */
    bool is_sent;
    bool is_ready;  /* The handshake is done and the server is who it should be. */
    bool is_paused; /* Nothing is read. */
    size_t writes;
    unsigned depth; /* Callbacks of the stream that run now. */
    bool is_doomed; /* Destroyed; waits for its writes and callbacks. */
};

struct write {
    struct api_connection *connection;
    uint8_t *base;
};

/* -- The end ----------------------------------------------------------------------------------- */

static void release_doomed(struct api_connection *connection)
{
    if (!connection->is_doomed || connection->writes > 0 || connection->depth > 0) {
        return;
    }
    buffer_deinit(&connection->output);
    pki_secret_deinit(&connection->pending);
    buffer_deinit(&connection->input);
    buffer_deinit(&connection->body);
    buffer_deinit(&connection->head);
    free(connection->tunnel_name);
    free(connection->tunnel_failure);
    free(connection);
}

/* Around each callback of the stream, in which a hook may destroy the connection. */
static void enter(struct api_connection *connection)
{
    connection->depth++;
}

static void leave(struct api_connection *connection)
{
    connection->depth--;
    release_doomed(connection);
}

void api_connection_destroy(struct api_connection **pointer)
{
    struct api_connection *connection = *pointer;

    *pointer = NULL;
    if (connection == NULL) {
        return;
    }
    connection->is_doomed = true;
    connection->phase = BROKEN;
    connection->is_asking = false;
    tls_session_destroy(&connection->tls);
    api_connection_destroy(&connection->tunnel);
    if (connection->stream != NULL) {
        env_stream_destroy(&connection->stream);
    }
    release_doomed(connection);
}

/* No more answers: tell who waits for one. */
static void fail(struct api_connection *connection, enum err err, const char *text)
{
    if (connection->phase == BROKEN) {
        return;
    }
    connection->phase = BROKEN;
    if (!connection->is_asking) {
        return;
    }
    connection->is_asking = false;
    connection->options.hooks->on_ended(connection->data, err, text, connection->is_sent);
}

static void fail_tls(struct api_connection *connection, enum err err)
{
    const struct error *error = connection->tls == NULL ? NULL : tls_session_error(connection->tls);
    char text[TEXT_MAX];

    snprintf(text, sizeof text, "%s: %.300s", connection->address,
        error != NULL && error->code != ERR_OK ? error->text : err_text(err));
    fail(connection, err == ERR_CLOSED ? ERR_CONNECTION : err, text);
}

/* -- Sending ----------------------------------------------------------------------------------- */

static void on_written(void *data, enum err result)
{
    struct write *write = data;
    struct api_connection *connection = write->connection;

    free(write->base);
    free(write);
    enter(connection);
    connection->writes--;
    if (!connection->is_doomed && result != ERR_OK) {
        fail_tls(connection, result);
    } else if (connection->is_asking && connection->options.hooks->on_taken != NULL) {
        connection->options.hooks->on_taken(connection->data);
    }
    leave(connection);
}

static enum err flush(struct api_connection *connection)
{
    const bool must_wait = connection->tunnel != NULL || connection->options.allows_peer != NULL;
    struct write *write;
    struct bytes bytes;
    enum err err;

    if (connection->output.size == 0 || (must_wait && connection->phase == CONNECTING)) {
        return ERR_OK;
    }
    if (connection->tunnel != NULL) {
        err = api_connection_send(connection->tunnel, buffer_bytes(&connection->output));
        buffer_clear(&connection->output);
        return err;
    }
    write = malloc(sizeof *write);
    if (write == NULL) {
        return ERR_NO_MEMORY;
    }
    write->connection = connection;
    write->base = buffer_take(&connection->output, &bytes.size);
    bytes.base = write->base;
    err = env_stream_write(connection->stream, &bytes, 1, on_written, write);
    if (err == ERR_OK) {
        connection->writes++;
    } else {
        free(write->base);
        free(write);
    }
    return err;
}

/* Send what waits, where the connection stands. */
static enum err push(struct api_connection *connection)
{
    struct bytes pending = buffer_bytes(&connection->pending);
    enum err err;

    if (!connection->is_ready || pending.size == 0) {
        return flush(connection);
    }
    err = connection->tls == NULL ? buffer_append(&connection->output, pending.base, pending.size)
                                  : tls_session_write(connection->tls, &pending, 1);
    explicit_bzero(connection->pending.base, connection->pending.size);
    buffer_clear(&connection->pending);
    connection->is_sent = true;
    return err == ERR_OK ? flush(connection) : err;
}

/* -- Receiving --------------------------------------------------------------------------------- */

/* The answer is whole. */
static void finish(struct api_connection *connection)
{
    bool goes_on = connection->reply.keeps_alive && connection->input.size == 0;

    connection->phase = goes_on ? IDLE : BROKEN;
    connection->is_asking = false;
    connection->options.hooks->on_ended(connection->data, ERR_OK, "", true);
}

/* Tell what was read of the answer. */
static void tell(struct api_connection *connection, bool has_more)
{
    const struct api_connection_hooks *hooks = connection->options.hooks;

    if (connection->reply.phase != HTTP_REPLY_HEAD && connection->reply.head != NULL) {
        connection->reply.head = NULL;
        if (hooks->on_begun != NULL) {
            hooks->on_begun(connection->data, &connection->reply, buffer_bytes(&connection->head));
        }
    }
    if (has_more && !connection->is_doomed) {
        hooks->on_progress(connection->data, &connection->reply, &connection->body);
    }
}

static void read_reply(struct api_connection *connection)
{
    size_t used = 0;
    size_t before = connection->body.size;
    enum err err;

    if (!connection->is_asking) {
        if (connection->input.size > 0) {
            connection->phase = BROKEN; /* It speaks without having been asked. */
        }
        return;
    }
    err = http_reply_decode(
        &connection->reply, buffer_bytes(&connection->input), &connection->body, &used);
    if (err != ERR_OK) {
        fail(connection, err == ERR_TOO_BIG ? err : ERR_PROTOCOL,
            "cannot decode the server's response");
        return;
    }
    buffer_consume(&connection->input, used);
    tell(connection, connection->body.size > before);
    if (!connection->is_doomed && connection->reply.phase == HTTP_REPLY_DONE) {
        finish(connection);
    }
}

/* Whether the server's certificate names it. */
static bool is_expected(const struct api_connection *connection)
{
    const char *name = connection->options.server_name;

    return name == NULL || strcmp(tls_session_peer(connection->tls)->common_name, name) == 0;
}

static const char *find_refusal(const struct api_connection *connection)
{
    const struct api_connection_hooks *hooks = connection->options.hooks;

    return hooks->on_identified != NULL && connection->is_asking
               ? hooks->on_identified(connection->data, tls_session_peer(connection->tls))
               : NULL;
}

static void look(struct api_connection *connection)
{
    char text[TEXT_MAX];
    const char *refusal;
    enum err err;

    if (!connection->is_ready && connection->tls != NULL && tls_session_is_ready(connection->tls)) {
        if (!is_expected(connection)) {
            snprintf(text, sizeof text, "%s: the peer is not %s", connection->address,
                connection->options.server_name);
            fail(connection, ERR_UNAUTHORIZED, text);
            return;
        }
        refusal = find_refusal(connection);
        if (refusal != NULL) {
            snprintf(text, sizeof text, "%s: %s", connection->address, refusal);
            fail(connection, ERR_UNAVAILABLE, text);
            return;
        }
        connection->is_ready = true;
    }
    err = push(connection);
    if (err != ERR_OK) {
        fail_tls(connection, err);
        return;
    }
    if (connection->is_ready) {
        read_reply(connection);
    }
}

/* Take a piece of what came; 0 in `out_size` where all of it has been taken. */
static enum err take_piece(
    struct api_connection *connection, struct bytes chunk, size_t *at, size_t *out_size)
{
    uint8_t *base = buffer_reserve(&connection->input, READ_SIZE);
    enum err err = ERR_OK;

    if (base == NULL) {
        return ERR_TOO_BIG;
    }
    if (connection->tls != NULL) {
        err = tls_session_read(connection->tls, base, READ_SIZE, out_size);
    } else {
        *out_size = chunk.size - *at < READ_SIZE ? chunk.size - *at : READ_SIZE;
        memcpy(base, chunk.base + *at, *out_size);
        *at += *out_size;
    }
    buffer_commit(&connection->input, err == ERR_OK ? *out_size : 0);
    return err;
}

/* Read a chunk piece by piece: it may hold more than the input does. */
static enum err take(struct api_connection *connection, struct bytes chunk)
{
    size_t at = 0, size = 1;
    enum err err = ERR_OK;

    if (connection->tls != NULL) {
        tls_session_feed(connection->tls, chunk);
    }
    while (err == ERR_OK && size > 0 && connection->phase != BROKEN) {
        err = take_piece(connection, chunk, &at, &size);
        if (err == ERR_OK) {
            look(connection);
        }
    }
    return err;
}

/* The stream has ended or failed. */
static void end(struct api_connection *connection, enum err err)
{
    if (err == ERR_CLOSED && connection->is_asking) {
        look(connection); /* What came together with the end. */
    }
    if (connection->phase != BROKEN && err == ERR_CLOSED && connection->is_asking &&
        http_reply_end(&connection->reply) == ERR_OK) {
        finish(connection);
    }
    connection->phase = connection->is_asking ? connection->phase : BROKEN;
    fail_tls(connection, err);
}

static void on_read(void *data, enum err result, struct bytes chunk)
{
    struct api_connection *connection = data;
    enum err err = result;

    if (connection->phase == BROKEN) {
        return;
    }
    enter(connection);
    if (err == ERR_OK) {
        err = take(connection, chunk);
    }
    if (err != ERR_OK && !connection->is_doomed) {
        end(connection, err);
    }
    leave(connection);
}

/* -- The beginning ----------------------------------------------------------------------------- */

static void on_connected(void *data, enum err result)
{
    struct api_connection *connection = data;
    char text[TEXT_MAX];

    if (connection->phase == BROKEN) {
        return;
    }
    enter(connection);
    if (result != ERR_OK) {
        snprintf(text, sizeof text, "%s: %s%s", connection->address, err_text(result),
            api_connection_tunnel_failure(connection));
        fail(connection, result, text);
    } else if (connection->stream != NULL && connection->options.allows_peer != NULL &&
               !connection->options.allows_peer(env_stream_peer(connection->stream))) {
        snprintf(text, sizeof text, "%s: address not allowed", connection->address);
        fail(connection, ERR_FORBIDDEN, text);
    } else {
        connection->phase = connection->is_asking ? ASKING : IDLE;
        connection->is_ready = connection->tls == NULL;
        if (connection->stream != NULL) {
            env_stream_read_start(connection->stream, on_read, connection);
        }
        look(connection);
    }
    leave(connection);
}

/* -- Through a tunnel -------------------------------------------------------------------------- */

static void on_tunnel_begun(void *data, struct http_reply *reply, struct bytes text)
{
    (void)text;
    if (reply->code == HTTP_SWITCHING_PROTOCOLS) {
        on_connected(data, ERR_OK);
    }
}

static void on_tunnel_progress(void *data, struct http_reply *reply, struct buffer *body)
{
    if (reply->code == HTTP_SWITCHING_PROTOCOLS) {
        on_read(data, ERR_OK, buffer_bytes(body));
        buffer_clear(body);
    }
}

static void on_tunnel_taken(void *data)
{
    struct api_connection *connection = data;

    if (connection->is_asking && connection->options.hooks->on_taken != NULL) {
        connection->options.hooks->on_taken(connection->data);
    }
}

/* A server that is itself a node reaches pods while their agent restarts, or is an older version.
 */
static enum err dial_directly(struct api_connection *connection, unsigned code, const char *why)
{
    char note[NOTE_MAX];

    if (code != 0) {
        (void)snprintf(
            note, sizeof note, " (the node's agent refused a tunnel with status %u)", code);
    } else {
        (void)snprintf(note, sizeof note, " (no tunnel through the node's agent: %.600s)", why);
    }
    connection->tunnel_failure = strdup(note);
    api_connection_destroy(&connection->tunnel);
    return env_connect(connection->options.env, connection->address, on_connected, connection,
        &connection->stream, NULL);
}

static void on_tunnel_ended(void *data, enum err result, const char *why, bool is_sent)
{
    struct api_connection *connection = data;
    unsigned code = connection->tunnel->reply.code;
    struct bytes body = buffer_rest(&connection->tunnel->body, 0, NOTE_MAX);
    char text[TEXT_MAX];
    enum err err;

    (void)is_sent;
    if (code == HTTP_SWITCHING_PROTOCOLS) {
        on_read(connection, result == ERR_OK ? ERR_CLOSED : result, (struct bytes){0});
    } else if (code == HTTP_BAD_GATEWAY && body.size > 0) {
        (void)snprintf(text, sizeof text, "%s: %.*s", connection->address, TEXT_OF(body));
        enter(connection);
        fail(connection, ERR_CONNECTION, text);
        leave(connection);
    } else if ((err = dial_directly(connection, code, why)) != ERR_OK) {
        on_connected(connection, err);
    }
}

static enum err open_tunnel(
    struct api_connection *connection, const struct api_tunnel *tunnel, struct error *error)
{
    static const struct api_connection_hooks hooks = {.on_begun = on_tunnel_begun,
        .on_progress = on_tunnel_progress,
        .on_taken = on_tunnel_taken,
        .on_ended = on_tunnel_ended};
    const struct bytes head[] = {bytes_of_string("GET "), bytes_of_string(tunnel->target),
        bytes_of_string(" HTTP/1.1\r\nHost: "), bytes_of_string(tunnel->address),
        bytes_of_string("\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n")};
    struct api_connection_options options = {.env = connection->options.env,
        .tls = tunnel->tls,
        .address = tunnel->address,
        .hooks = &hooks};
    enum err err;

    options.server_name = connection->tunnel_name = strdup(tunnel->server_name);
    if (options.server_name == NULL) {
        return ERR_NO_MEMORY;
    }
    err = api_connection_create(&options, &connection->tunnel, error);
    if (err != ERR_OK) {
        return err;
    }
    connection->tunnel->pending.size_max = connection->output.size_max;
    return api_connection_ask(
        connection->tunnel, head, sizeof head / sizeof head[0], false, connection);
}

static void on_proxy_ended(void *data, enum err result, const char *why, bool is_sent)
{
    struct api_connection *connection = data;
    unsigned code = connection->tunnel->reply.code;
    char text[TEXT_MAX];

    if (code == HTTP_SWITCHING_PROTOCOLS) {
        on_tunnel_ended(data, result, why, is_sent);
        return;
    }
    if (code != 0) {
        (void)snprintf(text, sizeof text, "%s: the proxy %s responded with status %u",
            connection->address, connection->tunnel->address, code);
    } else {
        (void)snprintf(
            text, sizeof text, "%s: cannot use the proxy: %.600s", connection->address, why);
    }
    enter(connection);
    fail(connection, ERR_CONNECTION, text);
    leave(connection);
}

/* RFC 9110, section 9.3.6. */
static enum err open_proxy(
    struct api_connection *connection, const struct proxy_url *proxy, struct error *error)
{
    static const struct api_connection_hooks hooks = {.on_begun = on_tunnel_begun,
        .on_progress = on_tunnel_progress,
        .on_taken = on_tunnel_taken,
        .on_ended = on_proxy_ended};
    const struct bytes target = bytes_of_string(connection->address), eol = bytes_of_string("\r\n");
    const struct bytes head[] = {bytes_of_string("CONNECT "), target,
        bytes_of_string(" HTTP/1.1\r\nHost: "), target, eol, bytes_of_string(proxy->header), eol};
    const struct api_connection_options options = {
        .env = connection->options.env, .address = proxy->address, .hooks = &hooks};
    enum err err = strpbrk(connection->address, " \r\n") != NULL
                       ? ERR_INVALID
                       : api_connection_create(&options, &connection->tunnel, error);

    if (err != ERR_OK) {
        return err;
    }
    connection->tunnel->pending.size_max = connection->output.size_max;
    err = api_connection_ask(
        connection->tunnel, head, sizeof head / sizeof head[0], false, connection);
    connection->tunnel->reply.is_connect = true;
    return err;
}

/* -- The interface ----------------------------------------------------------------------------- */

enum err api_connection_create(const struct api_connection_options *options,
    struct api_connection **out_connection, struct error *error)
{
    struct api_connection *connection;
    struct proxy_url proxy;
    enum err err = options->proxy == NULL
                       ? ERR_OK
                       : proxy_url_parse(bytes_of_string(options->proxy), &proxy, error);

    if (err != ERR_OK) {
        return err;
    }
    connection = calloc(1, sizeof *connection);
    if (connection == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    connection->options = *options;
    snprintf(connection->address, sizeof connection->address, "%s", options->address);
    buffer_init(&connection->output, 2 * API_CONNECTION_OUTPUT_MAX);
    buffer_init(&connection->pending, API_CONNECTION_OUTPUT_MAX);
    buffer_init(&connection->input, INPUT_MAX);
    buffer_init(&connection->body, API_CONNECTION_BODY_MAX);
    buffer_init(&connection->head, HTTP_REPLY_HEAD_MAX);
    if (options->tls != NULL) {
        err = tls_session_create(
            options->tls, false, env_wall_ms(options->env), &connection->output, &connection->tls);
    }
    if (err == ERR_OK && options->proxy != NULL) {
        err = open_proxy(connection, &proxy, error);
    } else if (err == ERR_OK && options->tunnel.address != NULL) {
        err = open_tunnel(connection, &options->tunnel, error);
    } else if (err == ERR_OK) {
        err = env_connect(options->env, connection->address, on_connected, connection,
            &connection->stream, error);
    }
    if (err != ERR_OK) {
        api_connection_destroy(&connection);
        return error_set(error, err, "%s: %s", options->address, err_text(err));
    }
    *out_connection = connection;
    return ERR_OK;
}

bool api_connection_is_idle(const struct api_connection *connection)
{
    return !connection->is_asking && (connection->phase == CONNECTING || connection->phase == IDLE);
}

bool api_connection_is_broken(const struct api_connection *connection)
{
    return connection->phase == BROKEN;
}

enum err api_connection_ask(struct api_connection *connection, const struct bytes *parts,
    size_t count, bool is_bodiless, void *data)
{
    enum err err = ERR_OK;

    CHECK(api_connection_is_idle(connection));
    for (size_t i = 0; i < count && err == ERR_OK; i++) {
        err = buffer_append(&connection->pending, parts[i].base, parts[i].size);
    }
    if (err != ERR_OK) {
        buffer_clear(&connection->pending);
        return err;
    }
    http_reply_init(&connection->reply, is_bodiless);
    connection->reply.head = &connection->head;
    buffer_clear(&connection->head);
    buffer_clear(&connection->body);
    connection->data = data;
    connection->is_asking = true;
    connection->is_sent = false;
    if (connection->phase == IDLE) {
        connection->phase = ASKING;
        err = push(connection);
        if (err != ERR_OK) {
            connection->is_asking = false;
            connection->phase = BROKEN;
        }
    }
    return err;
}

enum err api_connection_send(struct api_connection *connection, struct bytes bytes)
{
    enum err err;

    if (!connection->is_asking) {
        return ERR_CLOSED;
    }
    err = buffer_append(&connection->pending, bytes.base, bytes.size);
    return err == ERR_OK && connection->is_ready ? push(connection) : err;
}

void api_connection_finish(struct api_connection *connection)
{
    if (connection->tls != NULL && connection->phase != BROKEN) {
        tls_session_close(connection->tls);
        (void)!flush(connection); /* A server that hears nothing more gives up in its own time. */
    }
}

size_t api_connection_unsent(const struct api_connection *connection)
{
    return connection->pending.size + connection->output.size +
           (connection->tunnel != NULL      ? api_connection_unsent(connection->tunnel)
               : connection->stream != NULL ? env_stream_queued(connection->stream)
                                            : 0);
}

void api_connection_pause(struct api_connection *connection)
{
    if (connection->tunnel != NULL) {
        api_connection_pause(connection->tunnel);
    } else if (!connection->is_paused && connection->phase != BROKEN &&
               connection->phase != CONNECTING) {
        connection->is_paused = true;
        env_stream_read_stop(connection->stream);
    }
}

void api_connection_go_on(struct api_connection *connection)
{
    if (connection->tunnel != NULL) {
        api_connection_go_on(connection->tunnel);
    } else if (connection->is_paused && connection->phase != BROKEN) {
        connection->is_paused = false;
        env_stream_read_start(connection->stream, on_read, connection);
    }
}

bool api_connection_is_ready(const struct api_connection *connection)
{
    return connection->is_ready;
}

const char *api_connection_tunnel_failure(const struct api_connection *connection)
{
    return connection->tunnel_failure == NULL ? "" : connection->tunnel_failure;
}

struct http_reply *api_connection_reply(struct api_connection *connection)
{
    return &connection->reply;
}

struct buffer *api_connection_body(struct api_connection *connection)
{
    return &connection->body;
}

struct bytes api_connection_head(const struct api_connection *connection)
{
    return buffer_bytes(&connection->head);
}
