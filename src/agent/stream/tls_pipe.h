/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The accepted connection of a client as plain bytes both ways, secured by TLS, with back-pressure.
 *
 *   SHAKING ─▶ OPEN ─▶ ENDING ─▶ CLOSED        any of them may go to CLOSED
 *
 * ENDING: what was written is on its way, for as long as the client takes some of it every
 * TLS_PIPE_STALL_MS; what still arrives is thrown away, so that TCP does not throw away the last
 * words (RFC 9112, 9.6), until the client closes, for TLS_PIPE_LINGER_MS at most.
 *
 * Owner    create/destroy, also from inside of its callbacks.
 * Thread   loop thread.
 * Limit    TLS_PIPE_WRITE_MAX bytes written at once. It is full from TLS_PIPE_FULL bytes on that
 *          the client has not taken: who writes to it should stop then until on_drained. Behind
 *          TLS_PIPE_QUEUE_MAX bytes it is closed: a client can ask for answers (pings) and never
 *          take one.
 * Promise  no callback runs before the call that registered it has returned; on_closed comes once,
 *          last.
 */
#ifndef AGENT_STREAM_TLS_PIPE_H
#define AGENT_STREAM_TLS_PIPE_H

#include "base/env.h"
#include "security/tls.h"

#define TLS_PIPE_WRITE_MAX (1u << 20)
#define TLS_PIPE_FULL (256u << 10)
#define TLS_PIPE_QUEUE_MAX (4u << 20)
#define TLS_PIPE_HANDSHAKE_MS 10000
#define TLS_PIPE_LINGER_MS 2000
#define TLS_PIPE_STALL_MS 60000

struct tls_pipe;

struct tls_pipe_hooks {
    /* The client is known now. */
    void (*on_opened)(void *data);
    /* All of `chunk` is taken; it lives until the callback returns. */
    void (*on_input)(void *data, struct bytes chunk);
    /* It was full and is so no more. */
    void (*on_drained)(void *data);
    /* ERR_CLOSED: the client has ended it; ERR_OK: we did. Nothing can be written any more. */
    void (*on_closed)(void *data, enum err result);
};

/* Takes `stream`, also on failure. Without `tls` all goes as it is. ERR_NO_MEMORY. */
MUST_USE enum err tls_pipe_create(struct env *env, struct tls_context *tls,
    struct env_stream *stream, const struct tls_pipe_hooks *hooks, void *data,
    struct tls_pipe **out_pipe);

/* Leaves NULL; accepts NULL inside. What is not sent yet is lost. */
void tls_pipe_destroy(struct tls_pipe **pipe);

/* Who the client is; NULL without TLS, and before on_opened. */
const struct pki_identity *tls_pipe_peer(const struct tls_pipe *pipe);

/* Send the parts, which are copied. What fails closes the pipe, in a later turn. */
void tls_pipe_write(struct tls_pipe *pipe, const struct bytes *parts, size_t count);

bool tls_pipe_is_full(const struct tls_pipe *pipe);

/* Have no more input, except for what has arrived already; and have it again. */
void tls_pipe_stop(struct tls_pipe *pipe);
void tls_pipe_start(struct tls_pipe *pipe);

/* Close when all is sent. */
void tls_pipe_end(struct tls_pipe *pipe);

#endif
