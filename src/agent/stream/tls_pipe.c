/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/stream/tls_pipe.h"

#include <stdlib.h>

#include "base/check.h"

enum { READ_SIZE = 16 << 10, OUTPUT_MAX = TLS_PIPE_WRITE_MAX + (256 << 10) };

enum phase { SHAKING, OPEN, ENDING, CLOSED };

struct tls_pipe {
    struct env_stream *stream;
    struct tls_session *tls;
    const struct tls_pipe_hooks *hooks;
    void *data;
    struct env_timer *timer; /* Ends what takes too long; closes. */
    struct buffer output;    /* Ciphertext, or plaintext without TLS. */
    uint8_t *plain;          /* READ_SIZE bytes. */
    enum phase phase;
    enum err result; /* Of CLOSED, to be told. */
    size_t writes;   /* Not yet answered. */
    size_t queued;   /* Bytes in them. */
    bool was_full;   /* on_drained is due. */
    bool is_stopped; /* No input is wanted. */
    unsigned inside; /* Callbacks that run. */
    bool is_doomed;  /* Destroyed; waits for its writes and callbacks. */
};

struct write {
    struct tls_pipe *pipe;
    uint8_t *base;
    size_t size;
};

static void release(struct tls_pipe *pipe)
{
    if (pipe->is_doomed && pipe->writes == 0 && pipe->inside == 0) {
        tls_session_destroy(&pipe->tls);
        buffer_deinit(&pipe->output);
        free(pipe->plain);
        free(pipe);
    }
}

/* Close now and tell of it in a later turn. */
static void close_pipe(struct tls_pipe *pipe, enum err result)
{
    if (pipe->phase == CLOSED || pipe->is_doomed) {
        return;
    }
    pipe->phase = CLOSED;
    pipe->result = result;
    env_stream_destroy(&pipe->stream);
    env_timer_start(pipe->timer, 0, 0);
}

/* -- Sending ----------------------------------------------------------------------------------- */

/* While the last words are under way the client has time as long as it takes some. */
static void linger(struct tls_pipe *pipe)
{
    env_timer_start(pipe->timer, pipe->writes > 0 ? TLS_PIPE_STALL_MS : TLS_PIPE_LINGER_MS, 0);
}

static void on_written(void *data, enum err result)
{
    struct write *write = data;
    struct tls_pipe *pipe = write->pipe;

    pipe->writes--;
    pipe->queued -= write->size;
    free(write->base);
    free(write);
    if (!pipe->is_doomed && result != ERR_OK) {
        close_pipe(pipe, result);
    }
    if (!pipe->is_doomed && pipe->phase == ENDING) {
        linger(pipe);
    }
    if (!pipe->is_doomed && pipe->phase == OPEN && pipe->was_full &&
        pipe->queued <= TLS_PIPE_FULL / 4) {
        pipe->was_full = false;
        pipe->inside++;
        pipe->hooks->on_drained(pipe->data);
        pipe->inside--;
    }
    release(pipe);
}

static enum err flush(struct tls_pipe *pipe)
{
    struct write *write;
    struct bytes bytes;
    enum err err;

    if (pipe->output.size == 0 || pipe->stream == NULL) {
        return ERR_OK;
    }
    write = malloc(sizeof *write);
    if (write == NULL) {
        return ERR_NO_MEMORY;
    }
    write->pipe = pipe;
    write->base = buffer_take(&pipe->output, &write->size);
    bytes = bytes_of(write->base, write->size);
    err = env_stream_write(pipe->stream, &bytes, 1, on_written, write);
    if (err != ERR_OK) {
        free(write->base);
        free(write);
        return err;
    }
    pipe->writes++;
    pipe->queued += bytes.size;
    return ERR_OK;
}

void tls_pipe_write(struct tls_pipe *pipe, const struct bytes *parts, size_t count)
{
    enum err err = pipe->queued > TLS_PIPE_QUEUE_MAX ? ERR_TOO_BIG : ERR_OK;

    if (pipe->phase != OPEN) {
        return; /* It is told, or will be. */
    }
    if (err == ERR_OK && pipe->tls != NULL) {
        err = tls_session_write(pipe->tls, parts, count);
    }
    for (size_t i = 0; i < count && err == ERR_OK && pipe->tls == NULL; i++) {
        err = parts[i].size == 0 ? ERR_OK
                                 : buffer_append(&pipe->output, parts[i].base, parts[i].size);
    }
    if (err == ERR_OK) {
        err = flush(pipe);
    }
    pipe->was_full = pipe->was_full || tls_pipe_is_full(pipe);
    if (err != ERR_OK) {
        close_pipe(pipe, err);
    }
}

bool tls_pipe_is_full(const struct tls_pipe *pipe)
{
    return pipe->queued >= TLS_PIPE_FULL;
}

/* -- Receiving --------------------------------------------------------------------------------- */

static void deliver(struct tls_pipe *pipe, struct bytes chunk)
{
    if (pipe->phase == SHAKING && (pipe->tls == NULL || tls_session_is_ready(pipe->tls))) {
        pipe->phase = OPEN;
        env_timer_stop(pipe->timer);
        pipe->hooks->on_opened(pipe->data);
    }
    if (pipe->phase == OPEN && !pipe->is_doomed && chunk.size > 0) {
        pipe->hooks->on_input(pipe->data, chunk);
    }
}

static enum err decrypt(struct tls_pipe *pipe, struct bytes chunk)
{
    size_t size = 1;
    enum err err = ERR_OK;

    if (pipe->tls == NULL) {
        deliver(pipe, chunk);
        return ERR_OK;
    }
    tls_session_feed(pipe->tls, chunk);
    while (err == ERR_OK && size > 0 && !pipe->is_doomed && pipe->phase != CLOSED) {
        err = tls_session_read(pipe->tls, pipe->plain, READ_SIZE, &size);
        if (err == ERR_OK) {
            deliver(pipe, bytes_of(pipe->plain, size));
        }
    }
    return err;
}

static void on_read(void *data, enum err result, struct bytes chunk)
{
    struct tls_pipe *pipe = data;
    enum err err = result;

    pipe->inside++;
    if (err == ERR_OK) {
        err = decrypt(pipe, chunk);
        if (!pipe->is_doomed && pipe->phase != CLOSED) {
            enum err sent = flush(pipe); /* Of the handshake, or an alert. */
            err = err == ERR_OK ? sent : err;
        }
    }
    if (err != ERR_OK) {
        close_pipe(pipe, pipe->phase == ENDING ? ERR_OK : err);
    }
    pipe->inside--;
    release(pipe);
}

void tls_pipe_stop(struct tls_pipe *pipe)
{
    if (pipe->phase == OPEN && !pipe->is_stopped) {
        pipe->is_stopped = true;
        env_stream_read_stop(pipe->stream);
    }
}

void tls_pipe_start(struct tls_pipe *pipe)
{
    if (pipe->phase == OPEN && pipe->is_stopped) {
        pipe->is_stopped = false;
        env_stream_read_start(pipe->stream, on_read, pipe);
    }
}

void tls_pipe_end(struct tls_pipe *pipe)
{
    if (pipe->phase != OPEN) {
        return;
    }
    if (pipe->tls != NULL) {
        tls_session_close(pipe->tls);
    }
    if (flush(pipe) != ERR_OK) {
        close_pipe(pipe, ERR_OK);
        return;
    }
    tls_pipe_start(pipe);
    pipe->phase = ENDING;
    linger(pipe);
}

/* -- Life -------------------------------------------------------------------------------------- */

static void on_timer_expired(void *data)
{
    struct tls_pipe *pipe = data;

    if (pipe->phase != CLOSED) {
        close_pipe(pipe, pipe->phase == ENDING ? ERR_OK : ERR_TIMEOUT);
        return;
    }
    pipe->inside++;
    pipe->hooks->on_closed(pipe->data, pipe->result);
    pipe->inside--;
    release(pipe);
}

enum err tls_pipe_create(struct env *env, struct tls_context *tls, struct env_stream *stream,
    const struct tls_pipe_hooks *hooks, void *data, struct tls_pipe **out_pipe)
{
    struct tls_pipe *pipe = calloc(1, sizeof *pipe);
    enum err err;

    if (pipe == NULL) {
        env_stream_destroy(&stream);
        return ERR_NO_MEMORY;
    }
    pipe->stream = stream;
    pipe->hooks = hooks;
    pipe->data = data;
    buffer_init(&pipe->output, OUTPUT_MAX);
    pipe->plain = malloc(READ_SIZE);
    err = pipe->plain == NULL ? ERR_NO_MEMORY
                              : env_timer_create(env, on_timer_expired, pipe, &pipe->timer);
    if (err == ERR_OK && tls != NULL) {
        err = tls_session_create(tls, true, env_wall_ms(env), &pipe->output, &pipe->tls);
    }
    if (err != ERR_OK) {
        tls_pipe_destroy(&pipe);
        return err;
    }
    env_timer_start(pipe->timer, TLS_PIPE_HANDSHAKE_MS, 0);
    env_stream_read_start(stream, on_read, pipe);
    *out_pipe = pipe;
    return ERR_OK;
}

void tls_pipe_destroy(struct tls_pipe **pointer)
{
    struct tls_pipe *pipe = *pointer;

    *pointer = NULL;
    if (pipe == NULL) {
        return;
    }
    pipe->is_doomed = true;
    env_timer_destroy(&pipe->timer);
    env_stream_destroy(&pipe->stream);
    release(pipe);
}

const struct pki_identity *tls_pipe_peer(const struct tls_pipe *pipe)
{
    return pipe->tls == NULL || pipe->phase == SHAKING ? NULL : tls_session_peer(pipe->tls);
}
