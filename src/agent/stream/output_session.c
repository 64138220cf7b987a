/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/stream/output_session.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/stream/output_reader.h"
#include "agent/stream/stream_status.h"
#include "base/auto.h"
#include "base/trace.h"

struct output_session {
    struct session session;
    struct tls_pipe *pipe;
    struct output_reader *reader;
    char container_id[RUNTIME_ID_MAX + 1]; /* Who writes; "": nobody any more. */
    bool is_chunked;                       /* An HTTP/1.0 client gets the bare text. */
    bool has_begun;                        /* The head is sent. */
    bool is_waiting;                       /* For the pipe. */
};

static void send_head(struct output_session *session)
{
    static const char chunked[] = "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\n"
                                  "Transfer-Encoding: chunked\r\nConnection: close\r\n\r\n";
    static const char bare[] = "HTTP/1.0 200 OK\r\nContent-Type: text/plain\r\n\r\n";
    struct bytes head = bytes_of_string(session->is_chunked ? chunked : bare);

    if (!session->has_begun) {
        session->has_begun = true;
        tls_pipe_write(session->pipe, &head, 1);
    }
}

static void on_text(void *data, struct bytes text)
{
    struct output_session *session = data;
    char size[20] = "";
    struct bytes parts[] = {bytes_of(size, 0), text, bytes_of_string("\r\n")};

    send_head(session);
    if (session->is_chunked) {
        parts[0].size = (size_t)snprintf(size, sizeof size, "%zx\r\n", text.size);
        tls_pipe_write(session->pipe, parts, 3);
    } else {
        tls_pipe_write(session->pipe, &text, 1);
    }
    session->is_waiting = tls_pipe_is_full(session->pipe);
    if (!session->is_waiting) {
        output_reader_next(session->reader);
    }
}

/* Before the first text a failure has an answer of its own; after it the text just breaks off. */
static void on_ended(void *data, const struct error *error)
{
    struct output_session *session = data;
    struct bytes end = bytes_of_string("0\r\n\r\n");

    if (error != NULL && error->code != ERR_NOT_FOUND) {
        trace(TRACE_WARNING, "agent", "container %s: %s", session->container_id, error->text);
    }
    if (error != NULL && !session->has_begun) {
        AUTO(buffer_deinit) struct buffer reply = {0};
        buffer_init(&reply, 2 * STREAM_STATUS_SIZE_MAX);
        if (stream_status_reply(error, &reply) == ERR_OK) {
            struct bytes all = buffer_bytes(&reply);
            tls_pipe_write(session->pipe, &all, 1);
        }
    } else {
        send_head(session);
        if (error == NULL && session->is_chunked) {
            tls_pipe_write(session->pipe, &end, 1);
        }
    }
    tls_pipe_end(session->pipe);
}

static const struct output_reader_hooks hooks = {.on_text = on_text, .on_ended = on_ended};

static void on_drained(struct session *base)
{
    struct output_session *session = LIST_ITEM(base, struct output_session, session);

    if (session->is_waiting) {
        session->is_waiting = false;
        output_reader_next(session->reader);
    }
}

static void on_exited(struct session *base, const char *container_id)
{
    struct output_session *session = LIST_ITEM(base, struct output_session, session);

    if (strcmp(container_id, session->container_id) == 0) {
        output_reader_finish(session->reader);
    }
}

static void destroy(struct session *base)
{
    struct output_session *session = LIST_ITEM(base, struct output_session, session);

    output_reader_destroy(&session->reader);
    free(session);
}

static const struct session_ops ops = {
    .on_drained = on_drained, .on_exited = on_exited, .leave = destroy, .destroy = destroy};

enum err output_session_create(
    const struct session_options *options, struct session **out_session, struct error *error)
{
    const struct node_request *request = options->request;
    const struct stream_target *target = options->target;
    struct session_shared *shared = options->shared;
    struct output_session *session = calloc(1, sizeof *session);
    struct output_reader_options reader = {.env = shared->env,
        .folder = target->folder,
        .attempt = target->attempt,
        .filter = request->filter,
        .has_tail = request->has_tail,
        .tail_lines = request->tail_lines,
        .is_following = request->is_following && target->container_id[0] != '\0',
        .hooks = &hooks,
        .data = session};
    enum err err = ERR_OK;

    if (session == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    if (shared->worker == NULL) {
        err = env_worker_create(shared->env, "output", &shared->worker);
    }
    reader.worker = shared->worker;
    session->session.ops = &ops;
    session->pipe = options->pipe;
    session->is_chunked = !options->head->is_version_10;
    snprintf(session->container_id, sizeof session->container_id, "%s", target->container_id);
    if (err == ERR_OK) {
        err = output_reader_create(&reader, &session->reader);
    }
    if (err != ERR_OK) {
        free(session);
        return error_set(error, err, "cannot read the container log: %s", err_text(err));
    }
    if (request->is_following) {
        send_head(session); /* The client wants to know that it is served, and text may be late. */
    }
    *out_session = session == NULL ? NULL : &session->session;
    return ERR_OK;
}
