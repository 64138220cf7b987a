/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/stream/figures_session.h"

#include <stdio.h>
#include <stdlib.h>

enum { PIECE = 16 << 10, HEAD_MAX = 256 };

struct figures_session {
    struct session session;
    struct tls_pipe *pipe;
    struct buffer text;
    size_t sent;
};

static void send_more(struct figures_session *session)
{
    while (session->sent < session->text.size && !tls_pipe_is_full(session->pipe)) {
        size_t left = session->text.size - session->sent;
        struct bytes piece =
            bytes_of(session->text.base + session->sent, left < PIECE ? left : PIECE);

        session->sent += piece.size;
        tls_pipe_write(session->pipe, &piece, 1);
        if (session->sent == session->text.size) {
            tls_pipe_end(session->pipe);
        }
    }
}

static void on_drained(struct session *session)
{
    send_more(LIST_ITEM(session, struct figures_session, session));
}

static void destroy(struct session *base)
{
    struct figures_session *session = LIST_ITEM(base, struct figures_session, session);

    buffer_deinit(&session->text);
    free(session);
}

static const struct session_ops ops = {
    .on_drained = on_drained, .leave = destroy, .destroy = destroy};

enum err figures_session_create(const struct session_options *options, const char *type,
    struct buffer *text, struct session **out_session)
{
    struct figures_session *session = calloc(1, sizeof *session);
    char head[HEAD_MAX];
    struct bytes bytes;
    int size;

    if (session == NULL) {
        return ERR_NO_MEMORY;
    }
    session->session.ops = &ops;
    session->pipe = options->pipe;
    session->text = *text;
    *text = (struct buffer){0};
    size = snprintf(head, sizeof head,
        "HTTP/1.1 200 OK\r\nContent-Type: %s\r\nContent-Length: %zu\r\nConnection: close\r\n\r\n",
        type, session->text.size);
    bytes = bytes_of(head, (size_t)size);
    tls_pipe_write(session->pipe, &bytes, 1);
    *out_session = &session->session;
    send_more(session);
    return ERR_OK;
}
