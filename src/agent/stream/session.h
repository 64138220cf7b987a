/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What serves one connection of a node's server once its request was read: output, a command,
 * ports.
 *
 * A session writes its answer, head and all, to the pipe and ends it; then it is destroyed. What it
 * cannot begin it refuses before it has written anything.
 *
 * Owner    the connection, which also has the pipe and lets the session leave first.
 * Thread   loop thread.
 */
#ifndef AGENT_STREAM_SESSION_H
#define AGENT_STREAM_SESSION_H

#include "agent/stream/stream_target.h"
#include "agent/stream/tls_pipe.h"

struct session;

struct session_ops {
    /* What the client sends behind the request; NULL: it is ignored. */
    void (*on_input)(struct session *session, struct bytes chunk);
    /* The pipe takes more again. */
    void (*on_drained)(struct session *session);
    /* A container of this node has ended; may be NULL. */
    void (*on_exited)(struct session *session, const char *container_id);
    /* The connection is gone: destroy the session, at once or when what the client sent last has
     * reached its place, which may take SESSION_LEAVE_MS. */
    void (*leave)(struct session *session);
    void (*destroy)(struct session *session);
};

/* Implementations begin with this. */
struct session {
    const struct session_ops *ops;
    struct list leaving; /* In session_shared.leaving once it leaves. */
};

/* Something that the runtime was asked for, whose callbacks may come after the session's end. */
struct session_call {
    struct list link; /* In session_shared.calls. */
    struct env *env;
    struct runtime *runtime;
    struct session *session; /* NULL: it is gone. */
};

#define SESSION_DIALERS 2
#define SESSION_LEAVE_MS 5000

/* What sessions are made of; outlives them. Threads are begun when they are needed first: most
 * nodes are asked for little. */
struct session_shared {
    struct env *env;
    struct runtime *runtime;                     /* NULL: it has gone, and the server goes. */
    struct env_worker *worker;                   /* Reads what containers have written. */
    struct env_worker *dialers[SESSION_DIALERS]; /* Connect to pods, one after the other. */
    unsigned next_dialer;
    struct list calls;   /* Those that are left are freed with the server. */
    struct list leaving; /* Sessions without a connection; as well. */
};

/* Texts live until the creation has returned. */
struct session_options {
    struct session_shared *shared;
    const struct http_head *head;
    const struct node_request *request;
    const struct stream_target *target;
    struct tls_pipe *pipe;
};

#endif
