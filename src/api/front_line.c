/* SPDX-License-Identifier: Apache-2.0 */
#include "api/front_line.h"

#include <stdlib.h>

#include "api/exchange.h"
#include "base/check.h"
#include "base/uninitialized.h"

enum {
    READ_SIZE = 32 << 10,
    WRITE_SIZE = 256 << 10, /* Given to the kernel at once: each time wakes the client. */
    OUTPUT_MAX = 1 << 20    /* Of ciphertext. */
};

/* Bytes on their way. */
struct write {
    struct front_line *line;
    uint8_t *base;
};

/* -- Receiving --------------------------------------------------------------------------------- */

bool front_line_is_ready(const struct front_line *line)
{
    return line->tls == NULL || tls_session_is_ready(line->tls);
}

/* A method of HTTP begins with a letter, TLS never does. */
static bool is_plain_http(const struct front_line *line, struct bytes chunk)
{
    return !line->has_heard && chunk.size > 0 && chunk.base[0] >= 'A' && chunk.base[0] <= 'Z';
}

enum err front_line_decrypt(struct front_line *line, struct bytes chunk, struct buffer *input)
{
    static const char refusal[] = "HTTP/1.0 400 Bad Request\r\n\r\n"
                                  "Client sent an HTTP request to an HTTPS server.\n";
    size_t size = 1;
    enum err err = ERR_OK;

    if (line->tls == NULL) {
        return buffer_append(input, chunk.base, chunk.size);
    }
    if (is_plain_http(line, chunk)) {
        err = buffer_append(&line->output, refusal, sizeof refusal - 1);
        return err == ERR_OK ? ERR_PROTOCOL : err;
    }
    line->has_heard = true;
    tls_session_feed(line->tls, chunk);
    while (err == ERR_OK && size > 0) {
        UNINITIALIZED uint8_t piece[READ_SIZE];
        err = tls_session_read(line->tls, piece, sizeof piece, &size);
        err = err == ERR_OK ? buffer_append(input, piece, size) : err;
    }
    return err;
}

/* -- Sending ----------------------------------------------------------------------------------- */

size_t front_line_unsent(const struct front_line *line)
{
    return line->plain.size - line->plain_at + line->body.size - line->body_at;
}

size_t front_line_queued(const struct front_line *line)
{
    return front_line_unsent(line) + env_stream_queued(line->stream);
}

size_t front_line_held(const struct front_line *line)
{
    size_t sent = line->stream == NULL ? 0 : env_stream_queued(line->stream);

    return line->plain.capacity + line->body.capacity + line->output.capacity + sent;
}

static bool has_room(const struct front_line *line)
{
    return env_stream_queued(line->stream) + line->output.size < FRONT_LINE_SENDING_MAX;
}

static void seal(struct front_line *line, const struct bytes *parts, size_t count)
{
    enum err err = ERR_OK;

    if (line->tls != NULL) {
        err = tls_session_write(line->tls, parts, count);
    }
    for (size_t i = 0; i < count && err == ERR_OK && line->tls == NULL; i++) {
        err = buffer_append(&line->output, parts[i].base, parts[i].size);
    }
    line->is_failed = line->is_failed || err != ERR_OK;
}

/* Seal the next piece: head and body of a small answer are one record. */
static void send_piece(struct front_line *line)
{
    struct bytes plain = buffer_rest(&line->plain, line->plain_at, FRONT_LINE_PIECE_SIZE);
    struct bytes body = buffer_rest(&line->body, line->body_at, FRONT_LINE_PIECE_SIZE - plain.size);

    line->turn_size += plain.size + body.size;
    seal(line, (const struct bytes[]){plain, body}, 2);
    buffer_use(&line->plain, &line->plain_at, plain.size);
    buffer_use(&line->body, &line->body_at, body.size);
}

void front_line_write(struct front_line *line, const struct bytes *parts, size_t count)
{
    size_t size = 0;

    for (size_t i = 0; i < count; i++) {
        size += parts[i].size;
    }
    /* Seal a waiting response header on its own, so that a large chunk need not be copied. */
    if (size >= TLS_RECORD_SIZE_MAX && has_room(line) && front_line_unsent(line) > 0) {
        send_piece(line);
    }
    if (size <= WRITE_SIZE && has_room(line) && front_line_unsent(line) == 0) {
        line->turn_size += size;
        seal(line, parts, count);
        return;
    }
    if (line->plain_at >= WRITE_SIZE) { /* A slow client may never let the buffer run empty. */
        buffer_consume(&line->plain, line->plain_at);
        line->plain_at = 0;
    }
    for (size_t i = 0; i < count && !line->is_failed; i++) {
        line->is_failed = buffer_append(&line->plain, parts[i].base, parts[i].size) != ERR_OK;
    }
}

void front_line_give(struct front_line *line, struct buffer *body)
{
    CHECK(line->body.size == 0);
    buffer_deinit(&line->body);
    line->body = *body;
    line->body_at = 0;
    *body = (struct buffer){0};
}

static void on_sent(void *data, enum err result)
{
    struct write *write = data;
    struct front_line *line = write->line;

    free(write->base);
    free(write);
    line->writes--;
    line->stalled_ms = 0;
    line->on_written(line->data, result);
}

/* Give the output to the stream. Where the kernel takes all of it at once, which is usual, the next
 * piece goes into the same memory, which is still in the processor's cache. */
static void let_go(struct front_line *line)
{
    struct write *write;
    struct bytes rest;
    size_t taken;

    if (line->output.size == 0 || line->is_failed) {
        return;
    }
    write = malloc(sizeof *write);
    if (write == NULL) {
        line->is_failed = true;
        return;
    }
    *write = (struct write){.line = line};
    taken = env_stream_try_write(line->stream, buffer_bytes(&line->output));
    rest = buffer_rest(&line->output, taken, SIZE_MAX);
    if (rest.size > 0) {
        write->base = buffer_take(&line->output, &(size_t){0});
    } else {
        buffer_clear(&line->output);
    }
    if (env_stream_write(line->stream, &rest, rest.size > 0, on_sent, write) == ERR_OK) {
        line->writes++;
        return;
    }
    free(write->base);
    free(write);
    line->is_failed = true;
}

bool front_line_is_tired(const struct front_line *line)
{
    return line->turn_size >= FRONT_LINE_TURN_SIZE;
}

bool front_line_send(struct front_line *line)
{
    while (!line->is_failed && has_room(line) && !front_line_is_tired(line)) {
        if (line->output.size >= WRITE_SIZE) {
            let_go(line);
        } else if (front_line_unsent(line) == 0) {
            return true;
        } else {
            send_piece(line);
        }
    }
    return false;
}

void front_line_flush(struct front_line *line)
{
    let_go(line);
    /* Free it now, so that the next connection gets the same memory while it is in the cache. */
    if (line->output.size == 0) {
        buffer_deinit(&line->output);
        buffer_init(&line->output, OUTPUT_MAX);
    }
    if (env_stream_queued(line->stream) == 0) {
        line->stalled_ms = 0;
    } else if (line->stalled_ms == 0) {
        line->stalled_ms = env_now_ms(line->env);
    }
}

void front_line_end(struct front_line *line)
{
    if (line->tls != NULL) {
        tls_session_close(line->tls);
    }
    front_line_flush(line);
}

/* -- Life -------------------------------------------------------------------------------------- */

enum err front_line_init(struct front_line *line, struct env *env, struct tls_context *tls,
    struct env_stream *stream, env_written_fn on_written, void *data)
{
    *line =
        (struct front_line){.env = env, .stream = stream, .on_written = on_written, .data = data};
    buffer_init(&line->output, OUTPUT_MAX);
    buffer_init(&line->plain, EXCHANGE_REPLY_MAX);
    buffer_init(&line->body, EXCHANGE_REPLY_MAX);
    return tls == NULL ? ERR_OK
                       : tls_session_create(tls, true, env_wall_ms(env), &line->output, &line->tls);
}

void front_line_close(struct front_line *line)
{
    tls_session_destroy(&line->tls);
    env_stream_destroy(&line->stream);
}

void front_line_deinit(struct front_line *line)
{
    CHECK(line->stream == NULL && line->writes == 0);
    buffer_deinit(&line->output);
    buffer_deinit(&line->plain);
    buffer_deinit(&line->body);
}
