/* SPDX-License-Identifier: Apache-2.0 */
#include "log/link.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/trace.h"
#include "log/assembler.h"
#include "log/hello.h"

/*
 *   CONNECTING ──▶ SECURING ──▶ GREETING ──▶ READY
 *       │              │            │          │
 *       ├──────────────┴────────────┴──────────┤
 *       ▼                                      ▼
 *     CLOSED ◀──────────────────────────── DRAINING
 *
 * Without TLS there is nothing to secure; an accepted stream is connected from the beginning.
 * DRAINING: our last words are on their way, what still arrives is thrown away.
 */
enum phase { CONNECTING, SECURING, GREETING, READY, DRAINING, CLOSED, PHASE_COUNT };

#define TO(phase) (1u << (phase))
static const unsigned moves[PHASE_COUNT] = {
    [CONNECTING] = TO(SECURING) | TO(GREETING) | TO(CLOSED),
    [SECURING] = TO(GREETING) | TO(DRAINING) | TO(CLOSED),
    [GREETING] = TO(READY) | TO(DRAINING) | TO(CLOSED),
    [READY] = TO(DRAINING) | TO(CLOSED),
    [DRAINING] = TO(CLOSED),
    [CLOSED] = 0,
};

enum {
    DIRECT_MIN = 4096,            /* Rest of a frame from which decrypting into it is worth it. */
    WRITE_SIZE = 32 << 10,        /* Output that does not wait for the end of the turn. */
    OUTPUT_SLACK = 1 << 20,       /* Above the queue's bound: records, alerts, hellos. */
    PENDING_MAX = FRAME_SIZE_MAX, /* Far above what one chunk of a stream holds. */
};
#define OUTPUT_MAX (LINK_QUEUE_MAX + LINK_QUEUE_MAX / 64 + OUTPUT_SLACK)

struct link {
    struct env *env;
    struct link_options options;
    enum phase phase;
    bool is_accepting; /* The other end has connected to us. */
    bool is_paused;
    bool is_timing;    /* The timer watches over a frame that has begun. */
    bool is_destroyed; /* Its owner is done with it. */
    unsigned holds;    /* Callbacks of the world that are under way in it. */
    unsigned writes;   /* Not yet answered. */
    uint64_t read_ms;  /* When bytes last arrived. */
    struct link_hub *hub;
    struct link_hub_item item;
    struct env_stream *stream;
    struct env_timer *timer; /* Of the handshake, of a silent peer, of the last words. */
    struct tls_session *tls;
    struct assembler assembler;
    struct sealer sealer;
    struct buffer pending; /* Arrived while paused. */
    struct error failure;  /* Met where on_closed may not be called: told by the timer. */
    struct error error;    /* Why the link has ended. */
    struct link_hello peer_hello;
    char peer_address[ENV_ADDRESS_MAX];
};

/* Bytes on their way; the link waits for its answer. */
struct write {
    struct link *link;
    uint8_t *base;
};

static void set_phase(struct link *link, enum phase phase)
{
    CHECK(moves[link->phase] & TO(phase));
    link->phase = phase;
}

/* -- The end ---------------------------------------------------------------------------------- */

/* Give back all that reaches outside; the struct waits for the answers of its writes. */
static void close_handles(struct link *link)
{
    if (link->stream != NULL) {
        env_stream_destroy(&link->stream);
    }
    env_timer_destroy(&link->timer);
    link_hub_forget(&link->item);
    buffer_deinit(&link->pending);
    assembler_deinit(&link->assembler);
}

/* After the last use of what the session and the hub hold. */
static void release(struct link *link)
{
    tls_session_destroy(&link->tls);
    sealer_deinit(&link->sealer);
    link_hub_unref(&link->hub);
}

static void enter(struct link *link)
{
    link->holds++;
}

/* What is not in use any more goes: its owner, its writes and its callbacks are done with it. */
static void leave(struct link *link)
{
    link->holds--;
    if (link->is_destroyed && link->phase == CLOSED && link->holds == 0 && link->writes == 0) {
        free(link);
    }
}

/* The connection is over: tell the owner, if there is one still. */
static void finish(struct link *link)
{
    set_phase(link, CLOSED);
    close_handles(link);
    if (link->is_destroyed) {
        release(link);
        return;
    }
    link->options.callbacks.on_closed(link->options.data, link, &link->error);
}

static void on_written(void *data, enum err result);

/* Hand the output to the stream. */
static void write_output(struct link *link)
{
    struct write *write;
    struct bytes bytes;
    enum err err;

    if (link->sealer.output.size == 0 || link->failure.code != ERR_OK) {
        return;
    }
    write = malloc(sizeof *write);
    if (write == NULL) {
        error_set(&link->failure, ERR_NO_MEMORY, "cannot send: out of memory");
        return;
    }
    *write = (struct write){.link = link};
    write->base = buffer_take(&link->sealer.output, &bytes.size);
    bytes.base = write->base;
    err = env_stream_write(link->stream, &bytes, 1, on_written, write);
    if (err == ERR_OK) {
        link->writes++;
        return;
    }
    free(write->base);
    free(write);
    error_set(&link->failure, err, "cannot send: %s", err_text(err));
}

/* Encrypt what is collected. */
static void seal(struct link *link)
{
    enum err err = link->failure.code == ERR_OK ? sealer_finish(&link->sealer) : ERR_OK;

    if (err != ERR_OK) {
        error_set(&link->failure, err, "cannot encrypt: %s", err_text(err));
    }
}

/* Send what is queued, close_notify (RFC 8446, 6.1) and the alert of a failed session, and wait for
 * the other end to read it: closing at once would have TCP throw it away (RFC 1122, 4.2.2.13).
 * False: there is nothing to wait for. */
static bool drain(struct link *link, uint64_t wait_ms)
{
    if (link->phase != SECURING && link->phase != GREETING && link->phase != READY) {
        return false;
    }
    seal(link);
    if (link->tls != NULL) {
        tls_session_close(link->tls);
    }
    write_output(link);
    if (link->failure.code != ERR_OK || link->writes == 0) {
        return false;
    }
    set_phase(link, DRAINING);
    env_timer_start(link->timer, wait_ms, 0);
    return true;
}

static bool is_violation(enum err err)
{
    return err == ERR_PROTOCOL || err == ERR_TOO_BIG || err == ERR_MALFORMED ||
           err == ERR_VERSION || err == ERR_TLS || err == ERR_UNAUTHORIZED || err == ERR_FORBIDDEN;
}

/* End the link because of `error`; is_told: the other end is there to hear our last words. Only
 * from callbacks of the world. */
static void fail(struct link *link, const struct error *error, bool is_told)
{
    if (link->phase == DRAINING || link->phase == CLOSED) {
        return;
    }
    link->error = *error;
    if (is_violation(error->code)) {
        trace(TRACE_WARNING, "link", "%s: %s", link->peer_address, error->text);
    }
    if (is_told && drain(link, LINK_DRAIN_MS)) {
        return;
    }
    finish(link);
}

__attribute__((format(printf, 4, 5))) static void fail_as(
    struct link *link, bool is_told, enum err err, const char *format, ...)
{
    struct error error = {.code = err};
    va_list args;

    va_start(args, format);
    vsnprintf(error.text, sizeof error.text, format, args);
    va_end(args);
    fail(link, &error, is_told);
}

static void on_written(void *data, enum err result)
{
    struct write *write = data;
    struct link *link = write->link;

    free(write->base);
    free(write);
    link->writes--;
    enter(link);
    if (link->phase == DRAINING) {
        /* With TLS the other end closes when it has read close_notify. */
        if (result != ERR_OK || (link->tls == NULL && link->writes == 0)) {
            finish(link);
        }
    } else if (link->phase != CLOSED && result != ERR_OK) {
        fail_as(link, false, result, "sending failed: %s", err_text(result));
    }
    leave(link);
}

/* Have the timer look at failure and pending in a turn of their own: callbacks of a link do not run
 * at the end of a turn, when others may have done what they do then. */
static void soon(struct link *link)
{
    link->is_timing = false;
    env_timer_start(link->timer, 0, 0);
}

/* -- Sending ---------------------------------------------------------------------------------- */

static enum err queue_frame(
    struct link *link, enum frame_type type, const struct bytes *parts, size_t count)
{
    size_t size = link_queued(link) + FRAME_HEAD_SIZE;
    enum err err;

    for (size_t i = 0; i < count && size <= LINK_QUEUE_MAX; i++) {
        size += parts[i].size;
    }
    if (size > LINK_QUEUE_MAX) {
        return ERR_TOO_MANY;
    }
    err = sealer_put(&link->sealer, type, parts, count);
    if (err != ERR_OK) {
        return err;
    }
    if (link->sealer.output.size >= WRITE_SIZE) {
        write_output(link);
    }
    link_hub_mark(link->hub, &link->item);
    return ERR_OK;
}

static void send_hello(struct link *link, enum link_purpose purpose)
{
    struct link_hello hello = link->options.hello;
    uint8_t payload[HELLO_SIZE_MAX];
    struct bytes part = {.base = payload};
    enum err err;

    hello.purpose = purpose;
    part.size = hello_encode(payload, &hello);
    err = queue_frame(link, FRAME_HELLO, &part, 1);
    if (err != ERR_OK) {
        error_set(&link->failure, err, "cannot send the hello message: %s", err_text(err));
        link_hub_mark(link->hub, &link->item);
    }
}

/* -- Receiving -------------------------------------------------------------------------------- */

static bool is_receiving(const struct link *link)
{
    return link->phase == SECURING || link->phase == GREETING || link->phase == READY;
}

static enum err judge_hello(struct link *link, const struct link_hello *hello, struct error *error)
{
    const struct link_options *options = &link->options;
    const struct pki_identity *peer = link_identity(link);
    enum err err = link->is_accepting ? hello_judge_caller(&options->hello, hello, peer, error)
                                      : hello_judge_server(&options->hello, hello, peer, error);

    if (err != ERR_OK || options->is_accepted == NULL) {
        return err;
    }
    if (options->is_accepted(options->data, hello, peer, error)) {
        return ERR_OK;
    }
    if (error->code == ERR_OK) {
        error_set(error, ERR_FORBIDDEN, "the peer is not accepted");
    }
    return error->code;
}

static void on_hello(struct link *link, const struct frame *frame)
{
    struct error error = {0};
    struct link_hello hello;
    enum err err = hello_decode(frame_payload(frame), &hello, &error);

    if (err == ERR_OK) {
        err = judge_hello(link, &hello, &error);
    }
    if (link->phase != GREETING) {
        return;
    }
    if (err != ERR_OK) {
        fail(link, &error, true);
        return;
    }
    link->peer_hello = hello;
    if (link->is_accepting) {
        send_hello(link, hello.purpose);
        assembler_greeted(&link->assembler, hello_sender(hello.purpose));
    } else {
        assembler_greeted(&link->assembler, FRAME_FROM_SERVER);
    }
    set_phase(link, READY);
    env_timer_stop(link->timer);
    link->options.callbacks.on_ready(link->options.data, link, &link->peer_hello);
}

static void deliver(struct link *link, struct frame *frame)
{
    if (link->phase == GREETING) {
        on_hello(link, frame);
    } else {
        link->options.callbacks.on_frame(link->options.data, link, frame);
    }
    frame_deinit(frame);
}

/* Deliver the frames in `bytes`; what a pause leaves over is kept. */
static void take(struct link *link, struct bytes bytes)
{
    struct error error;

    while (bytes.size > 0 && is_receiving(link)) {
        struct frame frame;
        bool is_whole;

        if (link->is_paused) {
            enum err err = buffer_append(&link->pending, bytes.base, bytes.size);

            if (err != ERR_OK) {
                fail_as(link, true, err, "cannot buffer incoming data: %s", err_text(err));
            }
            return;
        }
        if (assembler_take(&link->assembler, &bytes, &frame, &is_whole, &error) != ERR_OK) {
            fail(link, &error, true);
            return;
        }
        if (is_whole) {
            deliver(link, &frame);
        }
    }
}

static void fail_tls(struct link *link, enum err err)
{
    const char *text = tls_session_error(link->tls)->text;

    if (err == ERR_CLOSED) {
        fail_as(link, false, err, "closed by the peer");
    } else if (err == ERR_REFUSED) {
        fail_as(link, false, ERR_FORBIDDEN, "the peer rejected the connection: %s", text);
    } else {
        fail_as(link, true, err, "%s", text);
    }
}

/* TLS stands: who has connected speaks first. */
static void greet(struct link *link)
{
    set_phase(link, GREETING);
    link->sealer.session = link->tls;
    if (!link->is_accepting) {
        send_hello(link, link->options.hello.purpose);
    }
}

/* Decrypt what was fed, a large frame straight to where it stays. */
static void receive_sealed(struct link *link, struct bytes chunk)
{
    tls_session_feed(link->tls, chunk);
    while (is_receiving(link)) {
        size_t size = 0;
        size_t got;
        struct frame frame;
        uint8_t *at = link->is_paused ? NULL : assembler_space(&link->assembler, &size);
        bool is_direct = at != NULL && size >= DIRECT_MIN;
        enum err err;

        if (!is_direct) {
            at = link_hub_scratch(link->hub);
            size = LINK_HUB_SCRATCH_SIZE;
        }
        err = tls_session_read(link->tls, at, size, &got);
        if (err != ERR_OK) {
            fail_tls(link, err);
            return;
        }
        if (link->phase == SECURING && tls_session_is_ready(link->tls)) {
            greet(link);
        }
        if (got == 0) {
            break;
        }
        if (!is_direct) {
            take(link, bytes_of(at, got));
        } else if (assembler_commit(&link->assembler, got, &frame)) {
            deliver(link, &frame);
        }
    }
    if (link->sealer.output.size > 0 && link->phase != CLOSED) {
        link_hub_mark(link->hub, &link->item);
    }
}

/* A frame has begun: watch that it goes on. */
static void watch(struct link *link)
{
    bool is_quiet = !link->is_timing && link->failure.code == ERR_OK && link->pending.size == 0;

    if (link->phase == READY && is_quiet && assembler_is_waiting(&link->assembler)) {
        link->is_timing = true;
        env_timer_start(link->timer, LINK_SILENCE_MS, 0);
    }
}

static void receive(struct link *link, struct bytes chunk)
{
    link->read_ms = env_now_ms(link->env);
    if (!is_receiving(link)) {
        return;
    }
    if (link->tls != NULL) {
        struct link_hub *hub = link_hub_ref(link->hub); /* Frames lie in it, whoever goes. */
        receive_sealed(link, chunk);
        link_hub_unref(&hub);
    } else {
        take(link, chunk);
    }
    watch(link);
}

static void on_stream_ended(struct link *link, enum err result)
{
    if (link->phase == DRAINING) {
        finish(link);
        return;
    }
    if (link->tls != NULL && link->phase == SECURING) {
        enum err err = tls_session_end(link->tls);

        if (err != ERR_CLOSED && err != ERR_CONNECTION) {
            fail_tls(link, err);
            return;
        }
    }
    if (result == ERR_CLOSED) {
        fail_as(link, false, ERR_CLOSED, "closed by the peer%s",
            link->phase != READY                     ? " before it was ready"
            : assembler_is_waiting(&link->assembler) ? " in the middle of a frame"
                                                     : "");
    } else {
        fail_as(link, false, result, "receiving failed: %s", err_text(result));
    }
}

static void on_stream_read(void *data, enum err result, struct bytes chunk)
{
    struct link *link = data;

    enter(link);
    if (result == ERR_OK) {
        receive(link, chunk);
    } else {
        on_stream_ended(link, result);
    }
    leave(link);
}

/* Deliver what came in before the pause, then listen again. */
static void deliver_pending(struct link *link)
{
    size_t size;
    uint8_t *base;

    if (link->is_paused || link->pending.size == 0) {
        return;
    }
    base = buffer_take(&link->pending, &size);
    take(link, bytes_of(base, size));
    free(base);
    if (link->phase == READY && !link->is_paused) {
        env_stream_read_start(link->stream, on_stream_read, link);
        watch(link);
    }
}

/* A frame that has begun was last heard of at read_ms. */
static void judge_silence(struct link *link)
{
    uint64_t silent_ms = env_now_ms(link->env) - link->read_ms;

    if (link->is_paused || !assembler_is_waiting(&link->assembler)) {
        return;
    }
    if (silent_ms >= LINK_SILENCE_MS) {
        fail_as(
            link, true, ERR_TIMEOUT, "no data for %d ms in the middle of a frame", LINK_SILENCE_MS);
        return;
    }
    link->is_timing = true;
    env_timer_start(link->timer, LINK_SILENCE_MS - silent_ms, 0);
}

static void on_timer_expired(void *data)
{
    struct link *link = data;

    enter(link);
    link->is_timing = false;
    if (link->phase == DRAINING) {
        finish(link);
    } else if (link->failure.code != ERR_OK) {
        fail(link, &link->failure, false);
    } else if (link->phase != READY) {
        fail_as(link, false, ERR_TIMEOUT, "%s took longer than %d ms",
            link->phase == CONNECTING ? "connecting" : "the handshake", LINK_HANDSHAKE_MS);
    } else if (link->pending.size > 0) {
        deliver_pending(link);
    } else {
        judge_silence(link);
    }
    leave(link);
}

/* -- The turn --------------------------------------------------------------------------------- */

static void on_turn_ended(struct link_hub_item *item)
{
    struct link *link = LIST_ITEM(item, struct link, item);

    if (is_receiving(link)) {
        seal(link);
    }
    if (is_receiving(link) || link->phase == DRAINING) {
        write_output(link);
        sealer_rest(&link->sealer);
    }
    if (is_receiving(link) && link->failure.code != ERR_OK) {
        soon(link);
    }
}

static void on_hub_closed(struct link_hub_item *item)
{
    struct link *link = LIST_ITEM(item, struct link, item);

    enter(link);
    finish(link);
    leave(link);
}

/* -- The beginning ---------------------------------------------------------------------------- */

static void init(struct link *link, struct env *env, const struct link_options *options)
{
    *link = (struct link){.env = env, .options = *options, .phase = CONNECTING};
    link_hub_item_init(&link->item, on_turn_ended, on_hub_closed);
    assembler_init(&link->assembler);
    sealer_init(&link->sealer, OUTPUT_MAX);
    buffer_init(&link->pending, PENDING_MAX);
}

static enum err create(struct env *env, const struct link_options *options, struct link **out_link)
{
    struct link *link = malloc(sizeof *link);
    enum err err;

    if (link == NULL) {
        return ERR_NO_MEMORY;
    }
    init(link, env, options);
    if (options->hub != NULL) {
        link->hub = link_hub_ref(options->hub);
        err = ERR_OK;
    } else {
        err = link_hub_create(env, &link->hub);
    }
    if (err == ERR_OK) {
        err = env_timer_create(env, on_timer_expired, link, &link->timer);
    }
    if (err != ERR_OK) {
        link_destroy(&link, false);
        return err;
    }
    *out_link = link;
    return ERR_OK;
}

/* The stream stands: begin to speak on it. */
static enum err begin(struct link *link)
{
    if (link->options.tls != NULL) {
        enum err err = tls_session_create(link->options.tls, link->is_accepting,
            env_wall_ms(link->env), &link->sealer.output, &link->tls);

        if (err != ERR_OK) {
            return err;
        }
        set_phase(link, SECURING);
        link_hub_mark(link->hub, &link->item);
    } else {
        greet(link);
    }
    env_stream_read_start(link->stream, on_stream_read, link);
    return ERR_OK;
}

static void on_connected(void *data, enum err result)
{
    struct link *link = data;

    enter(link);
    if (result == ERR_OK) {
        result = begin(link);
    }
    if (result != ERR_OK) {
        fail_as(
            link, false, result, "cannot connect to %s: %s", link->peer_address, err_text(result));
    }
    leave(link);
}

enum err link_connect(struct env *env, const char *address, const struct link_options *options,
    struct link **out_link, struct error *error)
{
    struct link *link = NULL;
    enum err err = create(env, options, &link);

    if (err != ERR_OK) {
        return error_set(error, err, "cannot connect to %s: %s", address, err_text(err));
    }
    snprintf(link->peer_address, sizeof link->peer_address, "%s", address);
    err = env_connect(env, address, on_connected, link, &link->stream, error);
    if (err != ERR_OK) {
        link_destroy(&link, false);
        return err;
    }
    env_timer_start(link->timer, LINK_HANDSHAKE_MS, 0);
    *out_link = link;
    return ERR_OK;
}

enum err link_accept(struct env *env, struct env_stream *stream, const struct link_options *options,
    struct link **out_link)
{
    struct link *link = NULL;
    enum err err = create(env, options, &link);

    if (err != ERR_OK) {
        return err;
    }
    snprintf(link->peer_address, sizeof link->peer_address, "%s", env_stream_peer(stream));
    link->is_accepting = true;
    link->stream = stream;
    err = begin(link);
    if (err != ERR_OK) {
        link->stream = NULL;
        link_destroy(&link, false);
        return err;
    }
    env_timer_start(link->timer, LINK_HANDSHAKE_MS, 0);
    *out_link = link;
    return ERR_OK;
}

enum err link_send(struct link *link, enum frame_type type, const struct bytes *parts, size_t count)
{
    if (link->phase != READY || link->failure.code != ERR_OK) {
        return ERR_CLOSED;
    }
    return queue_frame(link, type, parts, count);
}

size_t link_queued(const struct link *link)
{
    size_t size = sealer_size(&link->sealer);

    return link->stream != NULL ? size + env_stream_queued(link->stream) : size;
}

void link_pause(struct link *link)
{
    if (link->phase == READY && !link->is_paused) {
        link->is_paused = true;
        env_stream_read_stop(link->stream);
    }
}

void link_resume(struct link *link)
{
    if (link->phase != READY || !link->is_paused) {
        return;
    }
    link->is_paused = false;
    link->read_ms = env_now_ms(link->env);
    if (link->pending.size > 0) {
        soon(link);
    } else {
        env_stream_read_start(link->stream, on_stream_read, link);
        watch(link);
    }
}

struct link_progress link_progress(const struct link *link)
{
    return (struct link_progress){link->read_ms, assembler_is_waiting(&link->assembler)};
}

bool link_is_ready(const struct link *link)
{
    return link->phase == READY;
}

const struct link_hello *link_peer_hello(const struct link *link)
{
    return &link->peer_hello;
}

const struct pki_identity *link_identity(const struct link *link)
{
    return link->tls != NULL ? tls_session_peer(link->tls) : NULL;
}

const char *link_peer_address(const struct link *link)
{
    return link->peer_address;
}

void link_set_callbacks(struct link *link, const struct link_callbacks *callbacks, void *data)
{
    link->options.callbacks = *callbacks;
    link->options.data = data;
}

void link_destroy(struct link **link, bool is_flushed)
{
    struct link *old = *link;

    *link = NULL;
    if (old == NULL) {
        return;
    }
    CHECK(!old->is_destroyed);
    enter(old);
    old->is_destroyed = true;
    if (is_flushed && drain(old, LINK_LINGER_MS)) {
        if (old->is_paused) {
            env_stream_read_start(old->stream, on_stream_read, old);
        }
        link_hub_linger(old->hub, &old->item);
    } else {
        if (old->phase != CLOSED) {
            set_phase(old, CLOSED);
            close_handles(old);
        }
        release(old);
    }
    leave(old);
}
