/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/confinement/child_link.h"

#include <stdlib.h>

#include "base/buffer.h"
#include "base/try.h"

enum { INPUT_MAX = 1 << 20 }; /* An incomplete message, and the chunk that was just read. */

struct child_link {
    struct child_link_options options;
    child_message_fn on_message;
    void *message_data;
    struct env_timer *timer; /* Sends heartbeats, or reports the failure. */
    struct buffer input;
    enum err failure;
};

void child_link_fail(struct child_link *link, enum err cause)
{
    if (link == NULL || link->failure != ERR_OK) {
        return;
    }
    link->failure = cause;
    env_stream_read_stop(link->options.stream);
    env_timer_start(link->timer, 0, 0);
}

static void on_timer_expired(void *data)
{
    struct child_link *link = data;

    if (link->failure != ERR_OK) {
        link->options.on_closed(link->options.data, link->failure);
    } else if (!child_link_is_congested(link)) {
        child_link_send(link, CHILD_LINK_HEARTBEAT, bytes_of(NULL, 0));
    }
}

enum err child_link_create(const struct child_link_options *options, struct child_link **out_link)
{
    struct child_link *link = calloc(1, sizeof *link);
    struct env_stream *stream = options->stream;

    if (link == NULL ||
        env_timer_create(options->env, on_timer_expired, link, &link->timer) != ERR_OK) {
        env_stream_destroy(&stream);
        free(link);
        return ERR_NO_MEMORY;
    }
    link->options = *options;
    buffer_init(&link->input, INPUT_MAX);
    if (options->sends_heartbeats) {
        env_timer_start(link->timer, CHILD_LINK_HEARTBEAT_MS, CHILD_LINK_HEARTBEAT_MS);
    }
    *out_link = link;
    return ERR_OK;
}

void child_link_destroy(struct child_link **link)
{
    if (*link == NULL) {
        return;
    }
    env_stream_destroy(&(*link)->options.stream);
    env_timer_destroy(&(*link)->timer);
    buffer_deinit(&(*link)->input);
    free(*link);
    *link = NULL;
}

static enum err take(struct child_link *link, struct bytes chunk)
{
    size_t at = 0;

    TRY(buffer_append(&link->input, chunk.base, chunk.size));
    while (link->failure == ERR_OK && link->input.size - at >= CHILD_HEADER_SIZE) {
        const uint8_t *header = link->input.base + at;
        size_t size = bytes_get_u32(header + 1);

        if (size > CHILD_MESSAGE_MAX) {
            return ERR_PROTOCOL;
        }
        if (link->input.size - at - CHILD_HEADER_SIZE < size) {
            break;
        }
        TRY(link->on_message(
            link->message_data, header[0], bytes_of(header + CHILD_HEADER_SIZE, size)));
        at += CHILD_HEADER_SIZE + size;
    }
    buffer_consume(&link->input, at);
    return ERR_OK;
}

static void on_read(void *data, enum err result, struct bytes chunk)
{
    enum err err = result == ERR_OK ? take(data, chunk) : ERR_CLOSED;

    if (err != ERR_OK) {
        child_link_fail(data, err);
    }
}

void child_link_listen(struct child_link *link, child_message_fn on_message, void *data)
{
    link->on_message = on_message;
    link->message_data = data;
    env_stream_read_start(link->options.stream, on_read, link);
}

static void on_written(void *data, enum err result)
{
    (void)result; /* The read callback handles a broken connection. */
    free(data);
}

static enum err enqueue(struct env_stream *stream, uint8_t type, struct bytes content)
{
    const size_t size = CHILD_HEADER_SIZE + content.size;
    uint8_t *message;
    enum err err;

    if (content.size > CHILD_MESSAGE_MAX || env_stream_queued(stream) > CHILD_LINK_BACKLOG_MAX) {
        return ERR_TOO_BIG;
    }
    message = malloc(size);
    if (message == NULL) {
        return ERR_NO_MEMORY;
    }
    message[0] = type;
    bytes_put_u32(message + 1, (uint32_t)content.size);
    if (content.size > 0) {
        memcpy(message + CHILD_HEADER_SIZE, content.base, content.size);
    }
    err = env_stream_write(
        stream, (const struct bytes[]){bytes_of(message, size)}, 1, on_written, message);
    if (err != ERR_OK) {
        free(message);
    }
    return err;
}

void child_link_send(struct child_link *link, uint8_t type, struct bytes content)
{
    enum err err;

    if (link == NULL || link->failure != ERR_OK) {
        return;
    }
    err = enqueue(link->options.stream, type, content);
    /* A peer that has exited may have left its reason, so reading goes on to the end. */
    if (err != ERR_OK && err != ERR_CLOSED) {
        child_link_fail(link, err);
    }
}

bool child_link_is_congested(const struct child_link *link)
{
    return link->failure != ERR_OK || env_stream_queued(link->options.stream) > 0;
}
