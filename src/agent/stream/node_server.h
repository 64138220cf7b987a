/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A node's own HTTPS server, which the cluster's API servers ask for what is only here: the output
 * of containers, commands in them, their terminals, the ports of pods. node_request.h has the
 * paths.
 *
 * HTTP/1.1 alone, one request a connection. Members and the API servers (NODE_SERVER_CLIENT) may
 * all; of others the guard asks the API. Who shows neither a token nor a certificate of the
 * cluster's authority, or a revoked one, gets 401. What fails before an upgrade is answered with a
 * metav1.Status.
 *
 * Owner    create/destroy. The runtime is the caller's, who destroys it before the server: what it
 *          has not answered by then it never will.
 * Thread   loop thread.
 * Limit    NODE_SERVER_CONNECTIONS_MAX connections; further ones are closed at once.
 */
#ifndef AGENT_STREAM_NODE_SERVER_H
#define AGENT_STREAM_NODE_SERVER_H

#include "agent/stream/node_guard.h"
#include "agent/stream/stream_target.h"
#include "security/tls.h"

#define NODE_SERVER_CONNECTIONS_MAX 1024
#define NODE_SERVER_HEAD_MS 10000
#define NODE_SERVER_PORT 10250
#define NODE_SERVER_CLIENT "kube-apiserver"

struct node_server;

/* Fill the target of a request; the error names what is not there, in Kubernetes' words. */
typedef enum err (*node_server_find_fn)(void *data, const struct node_request *request,
    struct stream_target *out_target, struct error *error);

/* Append what was measured. */
typedef enum err (*node_server_figures_fn)(
    void *data, enum stats_export_form form, struct buffer *out);

struct node_server_options {
    struct env *env;
    struct tls_context *tls; /* Accepts all roles; outlives the server. NULL: everybody may all. */
    const char *address;     /* To listen at. */
    struct runtime *runtime;
    node_server_find_fn on_target_asked;
    node_server_figures_fn on_figures_asked; /* NULL: nothing is measured. */
    /* Append the JSON of NODE_REQUEST_PODS or NODE_REQUEST_CONFIG; NULL: there is none. */
    enum err (*on_document_asked)(void *data, enum node_request_kind kind, struct buffer *out);
    const char *logs_dir; /* Served as /logs; NULL: none is. */
    /* Whether a certificate is not taken any more; NULL: all are. */
    bool (*is_revoked)(void *data, const struct pki_identity *identity);
    void *data;
};

MUST_USE enum err node_server_create(const struct node_server_options *options,
    struct node_server **out_server, struct error *error);

/* Leaves NULL; accepts NULL inside. */
void node_server_destroy(struct node_server **server);

/* The port that it listens on. */
uint16_t node_server_port(const struct node_server *server);

/* From now on this guard knows who may ask; until then, and without one, it is only members and the
 * API servers. It outlives the server. */
void node_server_set_guard(struct node_server *server, struct node_guard *guard);

/* Something was revoked: close the connections that it opened. */
void node_server_review(struct node_server *server);

/* A container has ended, and all its output is written. */
void node_server_exited(struct node_server *server, const char *container_id);

#endif
