/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One connection to an API server: one request after the other, over TLS.
 *
 *   CONNECTING ──▶ IDLE ──▶ ASKING ──▶ IDLE      any of them ──▶ BROKEN
 *                    ▲────────┘
 *
 * Owner    the client; create/destroy.
 * Thread   loop thread.
 * Limit    API_CONNECTION_OUTPUT_MAX bytes of a request.
 * Promise  on_ended is called exactly once for each api_connection_ask(), unless the connection is
 *          destroyed first, and never before that call has returned. Hooks may ask again, and may
 *          destroy the connection.
 */
#ifndef API_CLIENT_API_CONNECTION_H
#define API_CLIENT_API_CONNECTION_H

#include "api/client/http_reply.h"
#include "base/env.h"
#include "security/tls.h"

#define API_CONNECTION_OUTPUT_MAX (8u << 20)
#define API_CONNECTION_BODY_MAX (64u << 20) /* Of an answer, or of what of it was not taken. */

struct api_connection;

struct api_connection_hooks {
    /* The head came, before anything of the body; `text` is all of it. NULL: nobody wants it. */
    void (*on_begun)(void *data, struct http_reply *reply, struct bytes text);
    /* Bytes of the body came; may be taken out of `body`. */
    void (*on_progress)(void *data, struct http_reply *reply, struct buffer *body);
    /* The server took something of what was sent. NULL: nobody wants to know. */
    void (*on_taken)(void *data);
    /* The answer is whole (ERR_OK), or there will be none; then `text` says why. `is_sent`: the
     * server may have seen the request. */
    void (*on_ended)(void *data, enum err result, const char *text, bool is_sent);
    /* Before a waiting request is sent: why the server with this certificate is refused, or NULL to
     * accept it. NULL: all are accepted. */
    const char *(*on_identified)(void *data, const struct pki_identity *server);
};

/* A node's agent, which connects to a pod in our place. TLS to the pod runs inside the tunnel. If
 * the agent is unreachable or does not know the request, the pod's address is dialled directly. */
struct api_tunnel {
    const char *address; /* Of the agent; NULL: there is no tunnel. */
    struct tls_context *tls;
    const char *server_name;
    const char *target; /* "/tunnel/NAMESPACE/POD?ip=IP&port=PORT". */
};

struct api_connection_options {
    struct env *env;
    struct tls_context *tls; /* NULL: without TLS, for tests and simulations. */
    const char *server_name; /* Common name that the server's certificate must have; NULL: any. */
    const char *address;     /* "host:port". */
    const struct api_connection_hooks *hooks;
    struct api_tunnel tunnel; /* Its texts are copied. */
    const char *proxy;        /* URL of an HTTP proxy, used instead of `tunnel`; NULL: none. */
    /* Whether the "IP:port" that `address` resolves to may be used; NULL: any. If not, nothing is
     * sent, and the request ends with ERR_FORBIDDEN. */
    bool (*allows_peer)(const char *address);
};

/* Begin to connect. ERR_INVALID, ERR_NO_MEMORY. */
MUST_USE enum err api_connection_create(const struct api_connection_options *options,
    struct api_connection **out_connection, struct error *error);

/* Nothing is called any more. Leaves NULL; accepts NULL inside. */
void api_connection_destroy(struct api_connection **connection);

/* Whether it can take a request: it is connected or connecting, and none is under way. */
bool api_connection_is_idle(const struct api_connection *connection);

/* Whether it has failed or was ended by the server: it will take no request. */
bool api_connection_is_broken(const struct api_connection *connection);

/* Send `parts` (copied), a whole request; hooks get `data`. Only while idle. ERR_TOO_BIG,
 * ERR_NO_MEMORY. */
MUST_USE enum err api_connection_ask(struct api_connection *connection, const struct bytes *parts,
    size_t count, bool is_bodiless, void *data);

/* Send more of the request that is under way: its body, or what follows a 101. ERR_CLOSED: it has
 * ended; ERR_TOO_BIG: look at api_connection_unsent() first; ERR_NO_MEMORY. */
MUST_USE enum err api_connection_send(struct api_connection *connection, struct bytes bytes);

/* Tell the server that nothing more comes, behind all that was sent. Its answer goes on. Without
 * TLS there is no word for it. */
void api_connection_finish(struct api_connection *connection);

/* Bytes that the server has not taken yet. */
size_t api_connection_unsent(const struct api_connection *connection);

/* Take nothing more of the answer until api_connection_go_on(): the server is slowed down. What has
 * arrived is still given out. */
void api_connection_pause(struct api_connection *connection);
void api_connection_go_on(struct api_connection *connection);

/* Whether the server is reached and is who it should be. */
bool api_connection_is_ready(const struct api_connection *connection);

/* Why the tunnel was given up for a direct connection, as text to append to an error; else "". */
const char *api_connection_tunnel_failure(const struct api_connection *connection);

/* The reply and the body of the request that is under way or has just ended. */
struct http_reply *api_connection_reply(struct api_connection *connection);
struct buffer *api_connection_body(struct api_connection *connection);

/* The text of that reply's head. */
struct bytes api_connection_head(const struct api_connection *connection);

#endif
