/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a node's server shares with its connections.
 *
 * Owner    node_server.c; only the files node_server*.c include this.
 */
#ifndef AGENT_STREAM_NODE_SERVER_IMPL_H
#define AGENT_STREAM_NODE_SERVER_IMPL_H

#include "agent/stream/node_server.h"
#include "agent/stream/session.h"
#include "base/health_metrics.h"

struct node_server {
    struct node_server_options options;
    struct env_listener *listener;
    struct session_shared shared;
    struct list connections;
    unsigned connections_count;
    struct health_metrics health;
    struct node_guard *guard; /* NULL: there is none. */
};

struct node_connection;

/* Takes `stream`; frees itself at its end. */
void node_connection_begin(struct node_server *server, struct env_stream *stream);

/* Close at once. */
void node_connection_end(struct node_connection *connection);

void node_connection_exited(struct node_connection *connection, const char *container_id);

/* Whether who connected has no say any more. */
bool node_connection_is_revoked(const struct node_connection *connection);

struct node_connection *node_connection_of(struct list *link);

#endif
