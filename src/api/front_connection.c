/* SPDX-License-Identifier: Apache-2.0 */
#include "api/front_connection_impl.h"

#include <stdlib.h>

#include "api/audit/audit.h"
#include "api/front_actor.h"
#include "api/front_head.h"
#include "api/front_line.h"
#include "api/front_streams.h"
#include "api/http/http_body.h"
#include "api/identity/revocation.h"
#include "api/watch/exchange_watch_limits.h"
#include "base/check.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/uninitialized.h"
#include "security/rotation/retired_peer.h"

#define TO(phase) (1u << (phase))
static const unsigned moves[PHASE_COUNT] = {
    [HEAD] = TO(BODY) | TO(REPLYING) | TO(STREAMS) | TO(LINGERING) | TO(CLOSED),
    [BODY] = TO(WORKING) | TO(REPLYING) | TO(CLOSED),
    [WORKING] = TO(STREAMING) | TO(REPLYING) | TO(CLOSED),
    [STREAMING] = TO(REPLYING) | TO(CLOSED),
    [REPLYING] = TO(IDLE) | TO(LINGERING) | TO(CLOSED),
    [IDLE] = TO(HEAD) | TO(CLOSED),
    [STREAMS] = TO(LINGERING) | TO(CLOSED),
    [LINGERING] = TO(CLOSED),
    [CLOSED] = 0,
};

enum {
    INPUT_MAX = 512 << 10,   /* Plaintext that waits to be looked at. */
    INPUT_PAUSE = 128 << 10, /* From here on nothing more is read. */
    SMALL_BODY_MAX = 64 << 10,
    LINGER_MS = 2000
};

static void advance(struct front_connection *connection);
static void on_read(void *data, enum err result, struct bytes chunk);

static void set_phase(struct front_connection *connection, enum phase phase)
{
    CHECK(moves[connection->phase] & TO(phase));
    connection->phase = phase;
}

static uint64_t now_of(const struct front_connection *connection)
{
    return env_now_ms(connection->front->env);
}

/* -- The end ----------------------------------------------------------------------------------- */

/* Say what waits for the client, or has come of a request. */
static void note_held(struct front_connection *connection)
{
    size_t size = connection->input.capacity + connection->upload.capacity +
                  front_line_held(&connection->line);

    if (connection->streams != NULL) {
        size += front_streams_held(connection->streams);
    } else if (connection->exchange != NULL) {
        size += exchange_body(connection->exchange)->capacity;
    }
    memory_user_hold(connection->user, MEMORY_REQUESTS, &connection->held, size);
}

bool front_is_full(const struct front_connection *connection, size_t size)
{
    return size > SMALL_BODY_MAX && memory_user_pressure(connection->user) == MEMORY_SPENT;
}

static void release(struct front_connection *connection)
{
    memory_user_hold(connection->user, MEMORY_REQUESTS, &connection->held, 0);
    beacon_add(&connection->front->connections_count, (uint64_t)-1);
    front_line_deinit(&connection->line);
    buffer_deinit(&connection->input);
    buffer_deinit(&connection->upload);
    buffer_deinit(&connection->preface);
    free(connection);
}

/* Free what is closed as soon as nothing is under way. */
static void try_to_release(struct front_connection *connection)
{
    if (connection->line.writes == 0 && !connection->is_advancing && !connection->is_resting) {
        release(connection);
    }
}

/* Frees the connection as soon as its writes are answered; it must not be used any more. */
static void close_now(struct front_connection *connection)
{
    set_phase(connection, CLOSED);
    list_remove(&connection->link);
    front_admission_leave(connection);
    exchange_destroy(&connection->exchange);
    front_streams_destroy(&connection->streams);
    front_line_close(&connection->line);
    try_to_release(connection);
}

void front_connection_end(struct front_connection *connection)
{
    close_now(connection);
}

struct front_connection *front_connection_of(struct list *link)
{
    return LIST_ITEM(link, struct front_connection, link);
}

/* -- Sending ----------------------------------------------------------------------------------- */

/* With HTTP/2 what there is to send is made on demand; false where there is nothing. */
static bool pull_streams(struct front_connection *connection)
{
    const struct front_line *line = &connection->line;

    return connection->phase == STREAMS &&
           !front_is_full(connection, front_line_queued(line) + line->output.size) &&
           front_streams_pull(connection->streams, &connection->line) > 0;
}

static void on_rested(struct env_job *job);

/* Send as much as the client takes, but leave the thread to others now and then: a client on a fast
 * line takes a long answer as quickly as it is sealed. */
static void pump(struct front_connection *connection)
{
    bool has_more = true;

    connection->line.turn_size = 0;
    while (has_more) {
        has_more = front_line_send(&connection->line) && pull_streams(connection);
    }
    if (front_line_is_tired(&connection->line) && !connection->is_resting) {
        connection->is_resting = true;
        connection->rest.on_done = on_rested;
        env_post(connection->front->env, &connection->rest);
    }
    front_line_flush(&connection->line);
    note_held(connection);
}

static void on_written(void *data, enum err result)
{
    struct front_connection *connection = data;

    if (connection->phase == CLOSED) {
        try_to_release(connection);
        return;
    }
    if (result != ERR_OK || connection->line.is_failed) {
        close_now(connection);
        return;
    }
    pump(connection);
    if (connection->phase == STREAMING) {
        exchange_resume(connection->exchange);
    } else {
        advance(connection);
    }
}

static void on_rested(struct env_job *job)
{
    struct front_connection *connection = LIST_ITEM(job, struct front_connection, rest);

    connection->is_resting = false;
    on_written(connection, ERR_OK);
}

/* -- Answers ----------------------------------------------------------------------------------- */

/* Nothing can follow an answer that comes before the whole request. */
static void write_head(struct front_connection *connection, bool is_stream)
{
    uint64_t wall_ms = env_wall_ms(connection->front->env);

    connection->keeps_alive = connection->keeps_alive && !connection->is_uploading &&
                              !connection->front->drain.closes_connections &&
                              !core_is_unhealthy(connection->front->core);
    if (front_head_write(exchange_reply(connection->exchange), is_stream, connection->keeps_alive,
            wall_ms, &connection->line.plain) != ERR_OK) {
        connection->line.is_failed = true;
    }
}

static void begin_reply(struct front_connection *connection)
{
    exchange_destroy(&connection->exchange);
    connection->is_uploading = false;
    free(buffer_take(&connection->upload, &(size_t){0}));
    set_phase(connection, REPLYING);
    connection->deadline_ms = 0;
    pump(connection);
    advance(connection);
}

static void on_replied(void *data)
{
    struct front_connection *connection = data;
    struct exchange_reply *reply = exchange_reply(connection->exchange);

    write_head(connection, false);
    if (!exchange_is_head(connection->exchange)) {
        front_line_give(&connection->line, &reply->body);
    }
    begin_reply(connection);
}

static void begin_stream(struct front_connection *connection)
{
    struct exchange_reply *reply = exchange_reply(connection->exchange);

    set_phase(connection, STREAMING);
    connection->deadline_ms = 0;
    connection->is_patient = exchange_is_relayed(connection->exchange);
    if (reply->framing == EXCHANGE_OPEN && exchange_head(connection->exchange)->is_version_10) {
        reply->framing = EXCHANGE_UNFRAMED;
    }
    connection->is_chunked = reply->framing == EXCHANGE_OPEN;
    write_head(connection, true);
}

static void on_streamed(void *data, struct bytes chunk)
{
    struct front_connection *connection = data;
    char head[] = "0123456789abcdef\r\n";
    size_t at = 16;

    if (connection->phase != STREAMING) {
        begin_stream(connection);
    }
    for (size_t size = chunk.size; size > 0; size >>= 4) {
        head[--at] = "0123456789abcdef"[size & 15];
    }
    if (chunk.size > 0 && connection->is_chunked) {
        front_line_write(&connection->line,
            (const struct bytes[]){bytes_of_string(head + at), chunk, bytes_of("\r\n", 2)}, 3);
    } else if (chunk.size > 0) {
        front_line_write(&connection->line, &chunk, 1);
    }
    pump(connection);
}

static void on_ended(void *data)
{
    struct front_connection *connection = data;
    const struct exchange_reply *reply = exchange_reply(connection->exchange);

    if (reply->is_cut || reply->framing == EXCHANGE_UPGRADED) {
        connection->keeps_alive = false;
    } else if (connection->is_chunked &&
               buffer_append(&connection->line.plain, "0\r\n\r\n", 5) != ERR_OK) {
        connection->line.is_failed = true;
    }
    begin_reply(connection);
}

static size_t queued(void *data)
{
    const struct front_connection *connection = data;

    return front_line_queued(&connection->line);
}

static void on_wanted(void *data)
{
    advance(data);
}

static const struct exchange_sink sink = {
    .on_replied = on_replied,
    .on_streamed = on_streamed,
    .on_ended = on_ended,
    .queued = queued,
    .on_wanted = on_wanted,
};

/* -- Requests ---------------------------------------------------------------------------------- */

/* The request cannot be read: say so, and end the connection behind the answer. */
static void refuse(
    struct front_connection *connection, unsigned code, const char *reason, const char *message)
{
    connection->keeps_alive = false;
    exchange_refuse(connection->exchange, code, reason, message);
}

static void refuse_head(struct front_connection *connection, enum err err)
{
    if (err == ERR_UNSUPPORTED) {
        refuse(connection, 501, "NotImplemented", "the transfer encoding is not supported");
    } else if (err == ERR_VERSION) {
        refuse(connection, 505, "BadRequest", "only HTTP/1.1 is supported on this connection");
    } else if (err == ERR_TOO_BIG || err == ERR_TOO_MANY) {
        refuse(connection, 431, "RequestEntityTooLarge", FRONT_HEAD_TEXT);
    } else {
        refuse(connection, 400, "BadRequest", "the request is malformed");
    }
}

/* Returns `storage`, or NULL without TLS. */
static const struct pki_identity *identity_of(
    const struct front_connection *connection, struct pki_identity *storage)
{
    if (connection->line.tls == NULL) {
        return NULL;
    }
    tls_session_unpack_peer(connection->line.tls, storage);
    return storage;
}

struct exchange *front_connection_exchange(
    struct front_connection *connection, const struct exchange_sink *of, void *data)
{
    struct exchange *exchange = exchange_create(&connection->front->shared, of, data);
    UNINITIALIZED struct pki_identity identity;
    enum err err;

    if (exchange == NULL) {
        return NULL;
    }
    /* The actor is copied, because the exchange may outlive the connection. */
    err = front_actor_make(identity_of(connection, &identity), connection->line.tls != NULL,
        connection->source, exchange_arena(exchange), exchange_actor(exchange));
    if (err == ERR_OK && connection->refusal != NULL) {
        err = front_actor_refuse(
            exchange_actor(exchange), connection->refusal, exchange_arena(exchange));
    }
    if (err != ERR_OK) {
        exchange_destroy(&exchange);
    }
    return exchange;
}

static bool begin_exchange(struct front_connection *connection)
{
    connection->exchange = front_connection_exchange(connection, &sink, connection);
    connection->line.is_failed = connection->line.is_failed || connection->exchange == NULL;
    return connection->exchange != NULL;
}

/* A request of which something came, and not the rest in its time. */
static bool is_cut_short(const struct front_connection *connection)
{
    return connection->phase == BODY || (connection->phase == HEAD && connection->input.size > 0);
}

/* Take a head off the input; false where it is not there yet. */
static bool read_head(struct front_connection *connection)
{
    struct bytes input = buffer_bytes(&connection->input);
    size_t size = http_head_size(input);
    struct http_head *head;
    uint8_t *copy;
    enum err err;

    if ((size == 0 && input.size <= HTTP_HEAD_SIZE_MAX) || !begin_exchange(connection)) {
        return false;
    }
    if (size == 0 || size > HTTP_HEAD_SIZE_MAX) {
        refuse_head(connection, ERR_TOO_BIG);
        return true;
    }
    head = exchange_head(connection->exchange);
    copy = arena_copy(exchange_arena(connection->exchange), bytes_of(input.base, size));
    buffer_consume(&connection->input, size);
    err = copy == NULL ? ERR_NO_MEMORY : http_head_decode(bytes_of(copy, size), head);
    if (err != ERR_OK) {
        refuse_head(connection, err);
        return true;
    }
    connection->keeps_alive = head->keeps_alive && !head->is_version_10;
    connection->is_uploading = exchange_streams_body(connection->exchange);
    if (head->content_length > EXCHANGE_BODY_MAX && !connection->is_uploading) {
        refuse(
            connection, 413, "RequestEntityTooLarge", "Request entity too large: limit is 3145728");
        return true;
    }
    http_body_begin(&connection->request_body, head);
    set_phase(connection, BODY);
    if (head->has_body) {
        (void)front_admission_identify(connection, connection->exchange);
    }
    if (head->has_body && head->expects_continue) {
        if (buffer_append(&connection->line.plain, "HTTP/1.1 100 Continue\r\n\r\n", 25) != ERR_OK) {
            connection->line.is_failed = true;
        }
        pump(connection);
    }
    return true;
}

/* Read the body and begin to work, at once where it is not waited for; false where it is not whole
 * yet. */
static bool read_body(struct front_connection *connection)
{
    enum err err = connection->is_uploading
                       ? ERR_OK
                       : http_body_take(&connection->request_body, &connection->input,
                             exchange_body(connection->exchange));

    if (err != ERR_OK) {
        refuse(connection, err == ERR_TOO_BIG ? 413 : 400,
            err == ERR_TOO_BIG ? "RequestEntityTooLarge" : "BadRequest",
            err == ERR_TOO_BIG ? "Request entity too large: limit is 3145728"
                               : "the request body's encoding is malformed");
        return true;
    }
    if (!connection->is_uploading && !http_body_is_whole(&connection->request_body)) {
        note_held(connection);
        if (front_is_full(connection, exchange_body(connection->exchange)->size)) {
            refuse(connection, 429, "TooManyRequests", EXCHANGE_MEMORY_TEXT);
            return true;
        }
        return false;
    }
    set_phase(connection, WORKING);
    connection->deadline_ms = 0;
    front_admission_start(connection, connection->exchange);
    return true;
}

/* Give the exchange more of the body; false where nothing moves now. */
static bool feed_body(struct front_connection *connection)
{
    struct buffer *upload = &connection->upload;
    size_t used = 0;

    if (upload->size == 0 &&
        http_body_take(&connection->request_body, &connection->input, upload) != ERR_OK) {
        connection->line.is_failed = true;
        return false;
    }
    if (upload->size > 0) {
        used = exchange_feed(connection->exchange, buffer_bytes(upload));
    }
    if (!connection->is_uploading) {
        return true; /* It was answered meanwhile. */
    }
    buffer_consume(upload, used);
    if (upload->size == 0 && http_body_is_whole(&connection->request_body)) {
        connection->is_uploading = !exchange_feed_end(connection->exchange);
        return !connection->is_uploading;
    }
    return used > 0;
}

/* In another protocol the client goes on sending; false where nothing of it is taken now. */
static bool feed_exchange(struct front_connection *connection)
{
    struct bytes input = buffer_bytes(&connection->input);
    size_t used;

    if (connection->is_uploading) {
        return feed_body(connection);
    }
    if (input.size == 0 || exchange_reply(connection->exchange)->framing != EXCHANGE_UPGRADED) {
        return false;
    }
    used = exchange_feed(connection->exchange, input);
    buffer_consume(&connection->input, used);
    return used > 0 || connection->phase == REPLYING;
}

/* Send the end, and wait a little for the client's. */
static void begin_lingering(struct front_connection *connection)
{
    set_phase(connection, LINGERING);
    connection->deadline_ms = now_of(connection) + LINGER_MS;
    front_line_end(&connection->line);
}

/* The answer is sealed: the next request, or the end. False while it is not. */
static bool finish_reply(struct front_connection *connection)
{
    if (front_line_unsent(&connection->line) > 0) {
        return false;
    }
    if (connection->keeps_alive) {
        set_phase(connection, IDLE);
        connection->is_patient = false;
        connection->deadline_ms = now_of(connection) + FRONT_IDLE_MS;
        return true;
    }
    begin_lingering(connection);
    return true;
}

/* From its first byte on a request has its own time to arrive; false while there is none. */
static bool begin_request(struct front_connection *connection)
{
    if (connection->input.size == 0) {
        return false;
    }
    set_phase(connection, HEAD);
    connection->deadline_ms = now_of(connection) + FRONT_REQUEST_MS;
    return true;
}

/* -- HTTP/2 ------------------------------------------------------------------------------------ */

/* By ALPN, or, where nothing is secured, by the preface (RFC 9113, 3.4). */
static bool speaks_http2(const struct front_connection *connection)
{
    return connection->line.tls != NULL
               ? strcmp(tls_session_protocol(connection->line.tls), "h2") == 0
               : text_begins(buffer_bytes(&connection->input), "PRI * HTTP/2.0\r\n");
}

static bool begin_streams(struct front_connection *connection)
{
    connection->streams = front_streams_create(connection->front, connection);
    if (connection->streams == NULL) {
        connection->line.is_failed = true;
        return false;
    }
    set_phase(connection, STREAMS);
    connection->deadline_ms = now_of(connection) + FRONT_REQUEST_MS;
    return true;
}

/* Give the input to the streams. */
static void feed_streams(struct front_connection *connection)
{
    struct bytes input = buffer_bytes(&connection->input);
    bool is_over = input.size > 0 && front_streams_feed(connection->streams, input) != ERR_OK;

    buffer_clear(&connection->input);
    pump(connection);
    if (front_streams_begun(connection->streams) != connection->streams_begun) {
        connection->streams_begun = front_streams_begun(connection->streams);
        connection->deadline_ms = 0;
    }
    if (is_over || (front_line_unsent(&connection->line) == 0 &&
                       front_streams_is_finished(connection->streams))) {
        begin_lingering(connection);
    }
}

void front_connection_pump(struct front_connection *connection)
{
    pump(connection);
}

static void tick_streams(struct front_connection *connection, uint64_t now_ms)
{
    bool is_idle = front_streams_is_idle(connection->streams);

    front_streams_tick(connection->streams, now_ms);
    if (is_idle && connection->deadline_ms == 0) {
        connection->deadline_ms = now_ms + FRONT_IDLE_MS;
    } else if (is_idle && now_ms >= connection->deadline_ms) {
        front_streams_end(connection->streams);
        pump(connection);
        begin_lingering(connection);
    }
}

/* Go on as far as the input allows. May end in close_now(): the connection is not to be used
 * behind it. */
static void advance(struct front_connection *connection)
{
    bool is_moving = true;

    if (connection->is_advancing) {
        return;
    }
    connection->is_advancing = true;
    while (is_moving && !connection->line.is_failed) {
        switch (connection->phase) {
        case HEAD:
            is_moving =
                connection->input.size > 0 &&
                (speaks_http2(connection) ? begin_streams(connection) : read_head(connection));
            break;
        case STREAMS:
            feed_streams(connection);
            is_moving = connection->phase == LINGERING;
            break;
        case BODY:
            is_moving = read_body(connection);
            break;
        case WORKING:
        case STREAMING:
            is_moving = feed_exchange(connection);
            break;
        case REPLYING:
            is_moving = finish_reply(connection);
            break;
        case IDLE:
            is_moving = begin_request(connection);
            break;
        case LINGERING:
            buffer_clear(&connection->input);
            is_moving = false;
            connection->line.is_failed =
                connection->line.tls == NULL && connection->line.writes == 0;
            break;
        default:
            is_moving = false;
        }
    }
    connection->is_advancing = false;
    if (connection->input.size == 0 && connection->input.capacity > 0) {
        free(buffer_take(&connection->input, &(size_t){0}));
        note_held(connection);
    }
    if (connection->phase != CLOSED && !connection->line.is_failed && connection->is_paused &&
        connection->input.size <= INPUT_PAUSE) {
        connection->is_paused = false;
        env_stream_read_start(connection->line.stream, on_read, connection);
    }
    if (connection->phase == CLOSED) {
        try_to_release(connection);
    } else if (connection->line.is_failed) {
        close_now(connection);
    }
}

/* -- Receiving --------------------------------------------------------------------------------- */

static const char *find_revocation(const struct front_connection *connection)
{
    struct pki_identity identity;

    return revocation_find_refusal(connection->front->shared.window.view,
        identity_of(connection, &identity),
        connection->line.tls != NULL &&
            retired_peer_is(connection->line.tls, connection->front->tls));
}

static void identify(struct front_connection *connection)
{
    struct tls_session *tls = connection->line.tls;

    connection->is_identified = true;
    if (tls != NULL) {
        tls_session_pack_peer(tls);
    }
    connection->refusal = find_revocation(connection);
    if (connection->refusal == NULL && tls != NULL && tls_session_refusal(tls)->code != ERR_OK) {
        connection->refusal = tls_session_refusal(tls)->text;
    }
}

void front_connection_review(struct front_connection *connection)
{
    if ((connection->is_identified && find_revocation(connection) != NULL) ||
        (connection->exchange != NULL && exchange_is_revoked(connection->exchange))) {
        close_now(connection);
    } else if (connection->phase == STREAMS) {
        front_streams_review(connection->streams);
    }
}

static void audit_handshake(const struct front_connection *connection)
{
    const struct pki_identity *peer = tls_session_expired_peer(connection->line.tls);
    const bool is_named = peer != NULL && peer->role != PKI_ROLE_ANONYMOUS;
    const struct core_actor actor = {
        .user = bytes_of_string(is_named ? peer->common_name : "system:anonymous"),
        .credential = bytes_of_string(is_named ? peer->serial : ""),
        .method = bytes_of_string("refused"),
        .source = bytes_of_string(connection->source)};

    if (connection->front->shared.audit != NULL) {
        audit_record(connection->front->shared.audit, AUDIT_LOGINS, AUDIT_MERGED,
            &(struct audit_observation){.actor = &actor,
                .refused = 401,
                .verb = bytes_of_string("unknown"),
                .reason = bytes_of_string(tls_session_error(connection->line.tls)->text)});
    }
}

/* TLS has words for few reasons: the client hears only that its certificate is bad, and not even
 * that where the connection ends at once. */
static void turn_away(struct front_connection *connection)
{
    core_count_stranger(connection->front->core);
    audit_handshake(connection);
    trace(TRACE_WARNING, "api", "rejected the connection from %s: %s", connection->source,
        tls_session_error(connection->line.tls)->text);
    begin_lingering(connection);
}

static void on_read(void *data, enum err result, struct bytes chunk)
{
    struct front_connection *connection = data;
    enum err err = result;

    if (err == ERR_OK) {
        if (connection->phase == LINGERING) {
            return;
        }
        err = front_source_read(connection, chunk);
        front_line_flush(&connection->line);
    }
    if (err == ERR_UNAUTHORIZED && connection->phase == HEAD && connection->line.tls != NULL) {
        turn_away(connection);
        return;
    }
    if (err == ERR_CLOSED && !connection->line.is_failed) {
        exchange_leave(&connection->exchange, buffer_bytes(&connection->input));
    }
    if (err != ERR_OK || connection->line.is_failed) {
        close_now(connection);
        return;
    }
    if (!front_line_is_ready(&connection->line)) {
        return;
    }
    if (!connection->is_identified) {
        identify(connection);
        connection->deadline_ms = now_of(connection) + FRONT_REQUEST_MS;
    }
    if (connection->input.size > INPUT_PAUSE && !connection->is_paused) {
        connection->is_paused = true;
        env_stream_read_stop(connection->line.stream);
    }
    advance(connection);
}

void front_connection_tick(struct front_connection *connection, uint64_t now_ms)
{
    bool is_late, is_stalled;

    if (connection->phase == STREAMS && !connection->line.is_failed) {
        tick_streams(connection, now_ms);
    }
    is_late = connection->deadline_ms != 0 && now_ms >= connection->deadline_ms;
    is_stalled =
        !connection->is_patient && connection->line.stalled_ms != 0 &&
        now_ms - connection->line.stalled_ms >= exchange_watch_stall_ms(connection->exchange);

    if (is_late && !connection->line.is_failed && is_cut_short(connection) &&
        (connection->exchange != NULL || begin_exchange(connection))) {
        refuse(connection, 408, "Timeout", FRONT_LATE_TEXT);
    } else if (is_late || is_stalled || connection->line.is_failed ||
               front_admission_must_close(connection)) {
        close_now(connection);
    }
}

/* -- The beginning ----------------------------------------------------------------------------- */

void front_connection_begin(struct front *front, struct env_stream *stream)
{
    struct front_connection *connection = calloc(1, sizeof *connection);

    if (connection == NULL) {
        env_stream_destroy(&stream);
        return;
    }
    connection->front = front;
    connection->accepted_ms = now_of(connection);
    front_source_init(connection, stream);
    buffer_init(&connection->input, INPUT_MAX);
    buffer_init(&connection->upload, INPUT_MAX);
    connection->deadline_ms = now_of(connection) + FRONT_HANDSHAKE_MS;
    list_push_back(&front->connections, &connection->link);
    beacon_add(&front->connections_count, 1);
    front_admission_enter(connection);
    if (front_line_init(
            &connection->line, front->env, front->tls, stream, on_written, connection) != ERR_OK) {
        close_now(connection);
        return;
    }
    env_stream_read_start(stream, on_read, connection);
}
