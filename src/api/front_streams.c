/* SPDX-License-Identifier: Apache-2.0 */
#include "api/front_streams.h"

#include <nghttp2/nghttp2.h>
#include <stdlib.h>

#include "api/front_streams_impl.h"
#include "api/http/http2_memory.h"
#include "api/watch/exchange_watch_limits.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"

enum {
    STREAM_WINDOW = 256 << 10,
    CONNECTION_WINDOW = 1 << 20,
    CONTINUATIONS_MAX = 8,
    ACKNOWLEDGEMENTS_MAX = 1000, /* That the client provoked and does not take. */
    FRAME_HEAD_SIZE = 9,
    DATA_SIZE_MAX = TLS_RECORD_SIZE_MAX - FRAME_HEAD_SIZE, /* A frame fills one TLS record. */
    SMALL_REPLY_MAX = 64 << 10, /* Such a response is buffered even beyond FRONT_REPLIES_MAX. */
    ARRIVING_COST = 16 << 10,   /* Of a stream before its request is admitted, */
    STREAM_COST = 2 << 10,      /* and from then on. */
    OPEN_SIZE_MIN = 32 << 10,   /* Each connection may have this much. */
    TAKEN_MAX = 64 << 10        /* Bytes kept in front of those that are not sent yet. */
};

struct front_streams {
    struct front *front;
    struct front_connection *connection;
    nghttp2_session *session;
    struct list all;
    struct list taken;       /* Streams of which the client took something. */
    struct list starved;     /* Streams that wait until replies_size is within its limit. */
    struct front_line *line; /* Of front_streams_pull(), while that runs, */
    size_t pulled;           /* and how many bytes it has written. */
    struct list closed;      /* To be freed: their exchange may be at work. */
    uint64_t begun;          /* Streams so far. */
    size_t bodies_size;      /* Of requests. */
    size_t replies_size;     /* Of answers, what is not sent yet. */
    size_t open_size;        /* Of streams and small responses, except streamed ones. */
    bool is_in_session;      /* nghttp2 calls us: it must not be made to send. */
    bool is_pulling;
    bool is_draining; /* GOAWAY was sent: the open streams go on, and no others begin. */
};

/*
 * A request arrives until `has_request`; then the exchange works; then it is replied, or streams
 * until it has ended. The exchange is gone as soon as the whole answer is here.
 */
struct stream {
    struct list link;       /* In front_streams.all. */
    struct list taken_link; /* In front_streams.taken or .starved, or in itself. */
    struct front_streams *streams;
    struct exchange *exchange;
    struct buffer body; /* Of the answer, from body_at on. */
    size_t body_at;
    struct bytes lent;    /* In place of `body`, while on_streamed() runs. */
    size_t request_size;  /* Bytes of the request's body, counted in bodies_size. */
    struct buffer upload; /* Of a body that is fed, what the exchange did not take yet. */
    size_t head_size, open_size;
    uint64_t deadline_ms; /* For the request; 0: it is here. */
    uint64_t taken_ms;    /* When the client took something, or had nothing to take. */
    int32_t id;
    bool is_head;
    bool is_too_large; /* The request's head. */
    bool has_request;
    bool is_uploading; /* The request's body goes to the exchange as it comes. */
    bool is_uploaded;  /* All of it came. */
    bool has_head;     /* The answer's head was submitted. */
    bool has_ended;
    bool is_cut;     /* The answer ended too early. */
    bool is_patient; /* The client may take all the time it wants. */
    bool is_reset;   /* The rest of its answer is dropped. */
    bool is_closed;  /* In front_streams.closed. */
};

static uint64_t now_of(const struct front_streams *streams)
{
    return env_now_ms(streams->front->env);
}

static void set_open_size(struct stream *stream, size_t size)
{
    stream->streams->open_size += size - stream->open_size;
    stream->open_size = size;
}

/* -- Answers ----------------------------------------------------------------------------------- */

static size_t unsent(const struct stream *stream)
{
    return stream->body.size - stream->body_at + stream->lent.size;
}

static bool is_full(const struct front_streams *streams)
{
    return streams->replies_size > FRONT_REPLIES_MAX;
}

/* Let the connection send what there is to send now, unless it does so anyway. */
static void pump(struct front_streams *streams)
{
    if (!streams->is_in_session && !streams->is_pulling) {
        front_connection_pump(streams->connection);
    }
}

static ssize_t on_wanted(nghttp2_session *session, int32_t id, uint8_t *base, size_t size,
    uint32_t *flags, nghttp2_data_source *source, void *data)
{
    struct stream *stream = source->ptr;
    size_t left = unsent(stream);
    (void)session;
    (void)id;
    (void)base;
    (void)data;

    if (left == 0 && !stream->has_ended) {
        return NGHTTP2_ERR_DEFERRED;
    }
    if (left == 0 && stream->is_cut) {
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE; /* The stream is reset. */
    }
    size = left < size ? left : size;
    size = size < DATA_SIZE_MAX ? size : DATA_SIZE_MAX;
    *flags |= size > 0 ? NGHTTP2_DATA_FLAG_NO_COPY : 0;
    *flags |= size == left && stream->has_ended && !stream->is_cut ? NGHTTP2_DATA_FLAG_EOF : 0;
    return (ssize_t)size;
}

/* Write the DATA frame that on_wanted() has announced. */
static int on_data_due(nghttp2_session *session, nghttp2_frame *frame, const uint8_t *head,
    size_t size, nghttp2_data_source *source, void *data)
{
    struct front_streams *streams = data;
    struct stream *stream = source->ptr;
    const uint8_t *base =
        stream->lent.size > 0 ? stream->lent.base : stream->body.base + stream->body_at;
    (void)session;
    (void)frame;

    front_line_write(streams->line,
        (const struct bytes[]){bytes_of(head, FRAME_HEAD_SIZE), bytes_of(base, size)}, 2);
    if (stream->lent.size > 0) {
        stream->lent = bytes_of(base + size, stream->lent.size - size);
    } else {
        buffer_use(&stream->body, &stream->body_at, size);
    }
    streams->pulled += FRAME_HEAD_SIZE + size;
    streams->replies_size -= size;
    stream->taken_ms = now_of(streams);
    if (stream->exchange != NULL) {
        list_remove(&stream->taken_link);
        list_push_back(&streams->taken, &stream->taken_link);
    }
    return streams->pulled < FRONT_LINE_PIECE_SIZE ? 0 : NGHTTP2_ERR_PAUSE;
}

static void reset(struct stream *stream, uint32_t code)
{
    (void)nghttp2_submit_rst_stream(stream->streams->session, NGHTTP2_FLAG_NONE, stream->id, code);
}

/* Submit the head; `length` of the body, or a negative number where it is not known. */
static void submit(struct stream *stream, int64_t length)
{
    nghttp2_data_provider provider = {.source.ptr = stream, .read_callback = on_wanted};
    nghttp2_nv fields[REPLY_HEADERS_MAX];
    size_t count = front_streams_make_fields(
        stream->exchange, length, env_wall_ms(stream->streams->front->env), fields);

    stream->has_head = true;
    if (nghttp2_submit_response(stream->streams->session, stream->id, fields, count,
            unsent(stream) > 0 || !stream->has_ended ? &provider : NULL) != 0) {
        reset(stream, NGHTTP2_INTERNAL_ERROR);
    }
}

/* The request's body is not needed any more. */
static void forget_request(struct stream *stream)
{
    (void)nghttp2_session_consume(stream->streams->session, stream->id, stream->upload.size);
    buffer_deinit(&stream->upload);
    stream->is_uploading = false;
    stream->streams->bodies_size -= stream->request_size;
    stream->request_size = 0;
    set_open_size(stream, STREAM_COST + (unsent(stream) > SMALL_REPLY_MAX ? 0 : unsent(stream)));
    stream->deadline_ms = 0;
    list_remove(&stream->taken_link);
    list_init(&stream->taken_link);
    exchange_destroy(&stream->exchange);
}

static void on_replied(void *data)
{
    struct stream *stream = data;
    struct exchange_reply *reply = exchange_reply(stream->exchange);
    struct front_streams *streams = stream->streams;
    int64_t length;

    /* The requests of a burst all start before the first response is counted. */
    if (is_full(streams) && !stream->is_head && reply->body.size > SMALL_REPLY_MAX) {
        front_drop_reply(stream->exchange);
    }
    length = (int64_t)reply->body.size;
    if (!stream->is_closed && !stream->is_head && reply->code != 304) {
        stream->body = reply->body;
        reply->body = (struct buffer){0};
        streams->replies_size += stream->body.size;
    }
    stream->has_ended = true;
    stream->taken_ms = now_of(streams);
    if (!stream->is_closed) {
        submit(stream, length);
    }
    forget_request(stream);
    pump(streams);
}

/* Copy what is left of the chunk that the stream has borrowed. */
static void keep_lent(struct stream *stream)
{
    struct bytes rest = stream->lent;

    stream->lent = bytes_of(NULL, 0);
    if (buffer_append(&stream->body, rest.base, rest.size) != ERR_OK) {
        stream->streams->replies_size -= rest.size;
        stream->is_reset = true;
        reset(stream, NGHTTP2_INTERNAL_ERROR);
        pump(stream->streams);
    }
}

static void on_streamed(void *data, struct bytes chunk)
{
    struct stream *stream = data;
    struct front_streams *streams = stream->streams;

    if (stream->is_closed || stream->is_reset) {
        return;
    }
    /* A list makes its first chunk without asking for room. The client may repeat the request. */
    if (!stream->has_head && is_full(streams) && chunk.size > SMALL_REPLY_MAX &&
        !exchange_is_relayed(stream->exchange)) {
        stream->is_reset = true;
        reset(stream, NGHTTP2_REFUSED_STREAM);
        pump(streams);
        return;
    }
    if (stream->body_at >= TAKEN_MAX) {
        buffer_consume(&stream->body, stream->body_at);
        stream->body_at = 0;
    }
    if (unsent(stream) == 0) {
        stream->taken_ms = now_of(streams);
    }
    stream->lent = chunk;
    streams->replies_size += chunk.size;
    /* A relay may free the chunk while it is sent. */
    if (stream->body.size > 0 || exchange_is_relayed(stream->exchange)) {
        keep_lent(stream);
    }
    if (stream->is_reset) {
        return;
    }
    if (!stream->has_head) {
        const struct exchange_reply *reply = exchange_reply(stream->exchange);
        set_open_size(stream, 0);
        stream->is_patient = exchange_is_relayed(stream->exchange);
        submit(stream, reply->framing == EXCHANGE_SIZED ? (int64_t)reply->size : -1);
    } else {
        (void)nghttp2_session_resume_data(streams->session, stream->id);
    }
    pump(streams);
    keep_lent(stream);
}

static void on_ended(void *data)
{
    struct stream *stream = data;
    struct front_streams *streams = stream->streams;

    stream->has_ended = true;
    stream->is_cut = exchange_reply(stream->exchange)->is_cut;
    forget_request(stream);
    (void)nghttp2_session_resume_data(streams->session, stream->id);
    pump(streams);
}

static size_t queued(void *data)
{
    struct stream *stream = data;

    if (!is_full(stream->streams) && !stream->is_reset) {
        return unsent(stream);
    }
    if (list_is_empty(&stream->taken_link) && !stream->is_reset) {
        list_push_back(&stream->streams->starved, &stream->taken_link);
    }
    return unsent(stream) + EXCHANGE_QUEUE_MAX;
}

/* Give the exchange more of the body; the client may send as much again. */
static void feed_body(struct stream *stream)
{
    size_t used = 1;

    while (stream->is_uploading && stream->upload.size > 0 && used > 0) {
        used = exchange_feed(stream->exchange, buffer_bytes(&stream->upload));
        if (stream->is_uploading && used > 0) {
            buffer_consume(&stream->upload, used);
            (void)nghttp2_session_consume(stream->streams->session, stream->id, used);
        }
    }
    if (stream->is_uploading && stream->is_uploaded && stream->upload.size == 0) {
        stream->is_uploading = !exchange_feed_end(stream->exchange);
    }
}

static void on_body_wanted(void *data)
{
    struct stream *stream = data;

    feed_body(stream);
    pump(stream->streams);
}

static const struct exchange_sink sink = {
    .on_replied = on_replied,
    .on_streamed = on_streamed,
    .on_ended = on_ended,
    .queued = queued,
    .on_wanted = on_body_wanted,
};

/* -- Requests ---------------------------------------------------------------------------------- */

static void release(struct stream *stream)
{
    stream->streams->replies_size -= unsent(stream);
    forget_request(stream);
    set_open_size(stream, 0);
    list_remove(&stream->link);
    buffer_deinit(&stream->body);
    free(stream);
}

static void refuse(struct stream *stream, unsigned code, const char *reason, const char *message)
{
    stream->has_request = true;
    exchange_refuse(stream->exchange, code, reason, message);
}

static int on_headers_begun(nghttp2_session *session, const nghttp2_frame *frame, void *data)
{
    struct front_streams *streams = data;
    struct stream *stream;

    if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST) {
        return 0;
    }
    if (streams->open_size >= OPEN_SIZE_MIN && front_is_full(streams->connection, SIZE_MAX)) {
        (void)nghttp2_submit_rst_stream(
            session, NGHTTP2_FLAG_NONE, frame->hd.stream_id, NGHTTP2_REFUSED_STREAM);
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    stream = calloc(1, sizeof *stream);
    if (stream == NULL) {
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    stream->streams = streams;
    stream->id = frame->hd.stream_id;
    stream->exchange = front_connection_exchange(streams->connection, &sink, stream);
    if (stream->exchange == NULL) {
        free(stream);
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    buffer_init(&stream->body, EXCHANGE_REPLY_MAX);
    buffer_init(&stream->upload, 2 * STREAM_WINDOW);
    stream->deadline_ms = now_of(streams) + FRONT_REQUEST_MS;
    list_init(&stream->taken_link);
    list_push_back(&streams->all, &stream->link);
    set_open_size(stream, ARRIVING_COST);
    streams->begun++;
    return nghttp2_session_set_stream_user_data(session, stream->id, stream);
}

static int on_field(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
    size_t name_size, const uint8_t *value, size_t value_size, uint8_t flags, void *data)
{
    struct stream *stream = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);
    struct http_head *head;
    struct arena *arena;
    uint8_t *kept_name, *kept_value;
    (void)flags;
    (void)data;

    if (stream == NULL || stream->has_request || frame->headers.cat != NGHTTP2_HCAT_REQUEST) {
        return 0;
    }
    head = exchange_head(stream->exchange);
    stream->head_size += name_size + value_size;
    stream->is_too_large = stream->is_too_large || stream->head_size > HTTP_HEAD_SIZE_MAX ||
                           head->headers_count == HTTP_HEADERS_MAX;
    if (stream->is_too_large || name_size == 0) {
        return 0;
    }
    set_open_size(stream, ARRIVING_COST + stream->head_size);
    arena = exchange_arena(stream->exchange);
    kept_name = arena_copy(arena, bytes_of(name, name_size));
    kept_value = arena_copy(arena, bytes_of(value, value_size));
    if (kept_name == NULL || kept_value == NULL) {
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    front_streams_read_field(
        head, bytes_of(kept_name, name_size), text_trim(bytes_of(kept_value, value_size)));
    return 0;
}

/* The request is whole, or its body goes on to somebody else as it comes. */
static void start(struct stream *stream)
{
    set_open_size(stream, STREAM_COST);
    stream->has_request = true;
    stream->deadline_ms = 0;
    front_admission_start(stream->streams->connection, stream->exchange);
}

/* The head is here; more may follow unless `is_whole`. */
static void take_head(struct stream *stream, bool is_whole)
{
    struct http_head *head = exchange_head(stream->exchange);
    static uint8_t status[] = ":status";
    static uint8_t code[] = "100";
    nghttp2_nv go_on = {.name = status, .namelen = 7, .value = code, .valuelen = 3};

    head->keeps_alive = true;
    head->has_body = !is_whole;
    stream->is_uploading = exchange_streams_body(stream->exchange);
    stream->is_head = text_is(head->method, "HEAD");
    if (head->has_body) {
        (void)front_admission_identify(stream->streams->connection, stream->exchange);
    }
    if (stream->is_too_large) {
        refuse(stream, 431, "RequestEntityTooLarge", FRONT_HEAD_TEXT);
    } else if (!http_target_is_valid(head->target)) {
        refuse(stream, 400, "BadRequest", "the request is malformed");
    } else if (head->content_length > EXCHANGE_BODY_MAX && !stream->is_uploading) {
        refuse(stream, 413, "RequestEntityTooLarge", "Request entity too large: limit is 3145728");
    } else if (is_full(stream->streams)) {
        refuse(stream, 429, "TooManyRequests", FRONT_UNREAD_TEXT);
    } else if (head->expects_continue) {
        (void)nghttp2_submit_headers(
            stream->streams->session, NGHTTP2_FLAG_NONE, stream->id, NULL, &go_on, 1, NULL);
    }
    if (stream->is_uploading && !stream->has_request) {
        start(stream);
    }
}

static int on_piece(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *base,
    size_t size, void *data)
{
    struct front_streams *streams = data;
    struct stream *stream = nghttp2_session_get_stream_user_data(session, id);
    (void)flags;

    if (stream != NULL && stream->is_uploading) {
        if (buffer_append(&stream->upload, base, size) != ERR_OK) {
            reset(stream, NGHTTP2_FLOW_CONTROL_ERROR);
        }
        feed_body(stream);
        return 0;
    }
    (void)nghttp2_session_consume(session, id, size);
    if (stream == NULL || stream->has_request) {
        return 0;
    }
    if (streams->bodies_size + size > FRONT_BODIES_MAX) {
        refuse(stream, 429, "TooManyRequests",
            "too many bytes of request bodies are in flight on this connection (limit: 16 MiB)");
        return 0;
    }
    if (front_is_full(streams->connection, streams->bodies_size)) {
        refuse(stream, 429, "TooManyRequests", EXCHANGE_MEMORY_TEXT);
        return 0;
    }
    if (buffer_append(exchange_body(stream->exchange), base, size) != ERR_OK) {
        refuse(stream, 413, "RequestEntityTooLarge", "Request entity too large: limit is 3145728");
        return 0;
    }
    stream->request_size += size;
    streams->bodies_size += size;
    return 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *data)
{
    bool is_headers = frame->hd.type == NGHTTP2_HEADERS;
    bool is_data = frame->hd.type == NGHTTP2_DATA;
    bool is_whole = (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    struct stream *stream;
    (void)data;

    if (!is_headers && !is_data) {
        return 0;
    }
    stream = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);
    if (stream != NULL && stream->is_uploading && is_whole) {
        stream->is_uploaded = true;
        feed_body(stream);
    }
    if (stream == NULL || stream->has_request) {
        return 0;
    }
    if (is_headers && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
        take_head(stream, is_whole);
    }
    if (!stream->has_request && is_whole) {
        struct http_head *head = exchange_head(stream->exchange);
        head->has_body = exchange_body(stream->exchange)->size > 0;
        start(stream);
    }
    return 0;
}

/* The whole answer is out; where the request is not all here, nobody wants the rest (8.1). */
static int on_sent(nghttp2_session *session, const nghttp2_frame *frame, void *data)
{
    bool is_end = (frame->hd.type == NGHTTP2_DATA || frame->hd.type == NGHTTP2_HEADERS) &&
                  (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    (void)data;

    if (is_end && nghttp2_session_get_stream_remote_close(session, frame->hd.stream_id) == 0) {
        (void)nghttp2_submit_rst_stream(
            session, NGHTTP2_FLAG_NONE, frame->hd.stream_id, NGHTTP2_NO_ERROR);
    }
    return 0;
}

static int on_closed(nghttp2_session *session, int32_t id, uint32_t code, void *data)
{
    struct stream *stream = nghttp2_session_get_stream_user_data(session, id);
    (void)code;
    (void)data;

    if (stream == NULL) {
        return 0;
    }
    (void)nghttp2_session_set_stream_user_data(session, id, NULL);
    list_remove(&stream->link);
    list_push_back(&stream->streams->closed, &stream->link);
    stream->is_closed = true;
    return 0;
}

/* -- The connection ---------------------------------------------------------------------------- */

static void release_all(struct list *list)
{
    while (!list_is_empty(list)) {
        release(LIST_ITEM(list->next, struct stream, link));
    }
}

enum err front_streams_feed(struct front_streams *streams, struct bytes input)
{
    ssize_t size;

    streams->is_in_session = true;
    size = nghttp2_session_mem_recv(streams->session, input.base, input.size);
    streams->is_in_session = false;
    release_all(&streams->closed);
    return size == (ssize_t)input.size ? ERR_OK : ERR_MALFORMED;
}

/* Let the watches go on of whose bytes something was taken; false where there are none. */
static bool resume_taken(struct front_streams *streams)
{
    bool has_any;
    struct list *link;
    struct list some;

    if (!is_full(streams) && (link = list_pop_front(&streams->starved)) != NULL) {
        list_push_back(&streams->taken, link);
    }
    has_any = !list_is_empty(&streams->taken);
    list_init(&some);
    while ((link = list_pop_front(&streams->taken)) != NULL) {
        list_push_back(&some, link);
    }
    while ((link = list_pop_front(&some)) != NULL) {
        struct stream *stream = LIST_ITEM(link, struct stream, taken_link);
        list_init(link);
        exchange_resume(stream->exchange);
    }
    return has_any;
}

size_t front_streams_pull(struct front_streams *streams, struct front_line *line)
{
    bool has_more = true;

    CHECK(!streams->is_pulling);
    streams->is_pulling = true;
    streams->line = line;
    streams->pulled = 0;
    while (!line->is_failed && has_more && streams->pulled < FRONT_LINE_PIECE_SIZE) {
        const uint8_t *base;
        ssize_t size;
        streams->is_in_session = true;
        size = nghttp2_session_mem_send(streams->session, &base);
        streams->is_in_session = false;
        if (size < 0 || (size > 0 && buffer_append(&line->plain, base, (size_t)size) != ERR_OK)) {
            line->is_failed = true;
        } else if (size > 0) {
            streams->pulled += (size_t)size;
        } else if (streams->pulled < FRONT_LINE_PIECE_SIZE) {
            has_more = resume_taken(streams);
        }
    }
    streams->is_pulling = false;
    return streams->pulled;
}

size_t front_streams_held(const struct front_streams *streams)
{
    return streams->bodies_size + streams->replies_size + streams->open_size;
}

/* The memory is freed now, because the reset cannot be sent while the client reads nothing. */
static void cancel_stalled(struct stream *stream)
{
    reset(stream, NGHTTP2_CANCEL);
    stream->is_reset = stream->is_cut = true;
    stream->streams->replies_size -= unsent(stream);
    stream->body_at = 0;
    buffer_deinit(&stream->body);
    forget_request(stream);
}

void front_streams_tick(struct front_streams *streams, uint64_t now_ms)
{
    release_all(&streams->closed);
    streams->is_in_session = true; /* What is sent meanwhile would close some of them. */
    for (struct list *link = streams->all.next; link != &streams->all; link = link->next) {
        struct stream *stream = LIST_ITEM(link, struct stream, link);
        bool is_late = stream->deadline_ms != 0 && now_ms >= stream->deadline_ms;
        bool is_stalled = !stream->is_patient && unsent(stream) > 0 &&
                          now_ms - stream->taken_ms >= exchange_watch_stall_ms(stream->exchange);
        if (is_late) {
            refuse(stream, 408, "Timeout", FRONT_LATE_TEXT);
        } else if (is_stalled) {
            cancel_stalled(stream);
        }
    }
    /* Clients would otherwise send their retries over this connection, not to another server. */
    if (!streams->is_draining && streams->begun > 0 && core_is_unhealthy(streams->front->core)) {
        streams->is_draining = nghttp2_submit_goaway(streams->session, NGHTTP2_FLAG_NONE,
                                   nghttp2_session_get_last_proc_stream_id(streams->session),
                                   NGHTTP2_NO_ERROR, NULL, 0) == 0;
    }
    streams->is_in_session = false;
    pump(streams);
}

void front_streams_review(struct front_streams *streams)
{
    streams->is_in_session = true; /* As above. */
    for (struct list *link = streams->all.next; link != &streams->all; link = link->next) {
        struct stream *stream = LIST_ITEM(link, struct stream, link);
        if (stream->exchange != NULL && exchange_is_revoked(stream->exchange)) {
            reset(stream, NGHTTP2_CANCEL);
        }
    }
    streams->is_in_session = false;
    pump(streams);
}

bool front_streams_drain(struct front_streams *streams,
    bool (*is_awaited)(const struct exchange *exchange, uint64_t elapsed_ms), uint64_t elapsed_ms)
{
    /* Unlike a final GOAWAY, this refuses no stream that is on its way (RFC 9113, 6.8). */
    if (!streams->is_draining) {
        streams->is_draining = nghttp2_submit_shutdown_notice(streams->session) == 0;
    }
    pump(streams);
    release_all(&streams->closed);
    for (struct list *link = streams->all.next; link != &streams->all; link = link->next) {
        const struct stream *stream = LIST_ITEM(link, struct stream, link);
        const bool is_stalled =
            unsent(stream) > 0 && now_of(streams) - stream->taken_ms >= FRONT_DRAIN_STALL_MS;

        if (!is_stalled && is_awaited(stream->exchange, elapsed_ms)) {
            return true;
        }
    }
    return false;
}

void front_streams_end(struct front_streams *streams)
{
    (void)nghttp2_session_terminate_session(streams->session, NGHTTP2_NO_ERROR);
}

bool front_streams_is_idle(const struct front_streams *streams)
{
    return list_is_empty(&streams->all);
}

uint64_t front_streams_begun(const struct front_streams *streams)
{
    return streams->begun;
}

bool front_streams_is_finished(const struct front_streams *streams)
{
    return nghttp2_session_want_read(streams->session) == 0 &&
           nghttp2_session_want_write(streams->session) == 0;
}

/* -- Life -------------------------------------------------------------------------------------- */

static int make_session(struct front_streams *streams)
{
    nghttp2_mem memory = http2_memory();
    nghttp2_session_callbacks *callbacks = NULL;
    nghttp2_option *option = NULL;
    int result = nghttp2_session_callbacks_new(&callbacks);

    if (result == 0) {
        result = nghttp2_option_new(&option);
    }
    if (result == 0) {
        nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_headers_begun);
        nghttp2_session_callbacks_set_on_header_callback(callbacks, on_field);
        nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_piece);
        nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
        nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_sent);
        nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_closed);
        nghttp2_session_callbacks_set_send_data_callback(callbacks, on_data_due);
        nghttp2_option_set_stream_reset_rate_limit(option, FRONT_RESETS_BURST, FRONT_RESETS_RATE);
        nghttp2_option_set_max_continuations(option, CONTINUATIONS_MAX);
        nghttp2_option_set_max_outbound_ack(option, ACKNOWLEDGEMENTS_MAX);
        nghttp2_option_set_no_closed_streams(option, 1);
        nghttp2_option_set_no_auto_window_update(option, 1);
        /* Clients written in Go send blanks around values, which count for nothing. */
        nghttp2_option_set_no_rfc9113_leading_and_trailing_ws_validation(option, 1);
        result =
            nghttp2_session_server_new3(&streams->session, callbacks, streams, option, &memory);
    }
    nghttp2_option_del(option);
    nghttp2_session_callbacks_del(callbacks);
    return result;
}

struct front_streams *front_streams_create(struct front *front, struct front_connection *connection)
{
    static const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, FRONT_STREAMS_MAX},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, STREAM_WINDOW},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, HTTP_HEAD_SIZE_MAX},
        {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1}};
    struct front_streams *streams = calloc(1, sizeof *streams);

    if (streams == NULL) {
        return NULL;
    }
    streams->front = front;
    streams->connection = connection;
    list_init(&streams->all);
    list_init(&streams->taken);
    list_init(&streams->starved);
    list_init(&streams->closed);
    if (make_session(streams) != 0 ||
        nghttp2_submit_settings(streams->session, NGHTTP2_FLAG_NONE, settings,
            sizeof settings / sizeof settings[0]) != 0 ||
        nghttp2_session_set_local_window_size(
            streams->session, NGHTTP2_FLAG_NONE, 0, CONNECTION_WINDOW) != 0) {
        front_streams_destroy(&streams);
    }
    return streams;
}

void front_streams_destroy(struct front_streams **pointer)
{
    struct front_streams *streams = *pointer;

    *pointer = NULL;
    if (streams == NULL) {
        return;
    }
    release_all(&streams->all);
    release_all(&streams->closed);
    nghttp2_session_del(streams->session);
    free(streams);
}
