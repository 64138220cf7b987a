/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Inside a front: what its connections share with it.
 *
 * Owner    front.c; only the files front*.c include this.
 * Thread   the front's thread.
 */
#ifndef API_FRONT_IMPL_H
#define API_FRONT_IMPL_H

#include "api/exchange.h"
#include "api/front.h"
#include "base/beacon.h"

/* What is said, with 408, about a request that does not arrive within FRONT_REQUEST_MS. */
#define FRONT_LATE_TEXT "the request did not arrive within 30 seconds"
_Static_assert(FRONT_REQUEST_MS == 30000, "FRONT_LATE_TEXT tells it");

struct front_drain {
    struct env_timer *timer; /* NULL unless it is in progress. */
    uint64_t begun_ms;
    bool closes_connections;
    struct env *home;
    void (*on_drained)(void *data);
    void *data;
    struct env_job announce, begin, done;
};

struct front {
    struct env *env;
    struct core *core;
    struct tls_context *tls;
    uint64_t tls_renewals; /* When the connections were last reviewed for retired CAs. */
    struct env_listener *listener;
    struct env_timer *timer; /* Once a second. */
    char address[ENV_ADDRESS_MAX];
    struct exchange_shared shared;
    struct list connections;
    struct beacon connections_count; /* Also those that wait for their last writes. */
    struct list waiting;             /* The connections that are not admitted, oldest first. */
    size_t waiting_count;
    uint64_t next_warning_ms;
    size_t trimmed_used; /* Of the memory budget, at the last front_admission_trim(). */
    struct front_drain drain;
    struct bytes balancers; /* The addresses that may send a PROXY header. */
    uint64_t next_proxy_warning_ms;
    bool is_stopping;
    bool has_stopped;
    struct env *home;
    void (*on_stopped)(void *data);
    void *data;
    struct env_job stop;
    struct env_job stopped;
};

/* What is said, with 431, about a head that is too large. */
#define FRONT_HEAD_TEXT "the request headers are too large (limits: 64 KiB, 100 headers)"

/* The message for an HTTP/2 connection with more than FRONT_REPLIES_MAX bytes of responses. */
#define FRONT_UNREAD_TEXT "too many unread responses are pending on this connection (limit: 64 MiB)"

/* Replace the finished response with an error that names that limit: 429 for a GET, which the
 * client may repeat, and 500 for other methods, which have taken effect. */
void front_drop_reply(struct exchange *exchange);

static inline void front_drain_finish(struct front *front)
{
    env_listener_destroy(&front->listener);
    env_timer_destroy(&front->drain.timer);
    env_post(front->drain.home, &front->drain.done);
}

struct front_connection;

/* Takes `stream`; frees itself at its end. */
void front_connection_begin(struct front *front, struct env_stream *stream);

/* Look at its deadlines. */
void front_connection_tick(struct front_connection *connection, uint64_t now_ms);

/* Something was revoked: close at once what was opened with it. */
void front_connection_review(struct front_connection *connection);

/* Close at once. */
void front_connection_end(struct front_connection *connection);

/* An exchange of who is connected, to be answered to `of`; NULL without memory. */
struct exchange *front_connection_exchange(
    struct front_connection *connection, const struct exchange_sink *of, void *data);

/* Whether its user holds so much that a body, of which `size` bytes are here, must not go on. Small
 * ones may. */
bool front_is_full(const struct front_connection *connection, size_t size);

/* Send what its streams have to send. */
void front_connection_pump(struct front_connection *connection);

struct front_connection *front_connection_of(struct list *link);

/* -- The client's address (front_source.c) ----------------------------------------------------- */

void front_source_init(struct front_connection *connection, const struct env_stream *stream);

/* front_line_decrypt() into the connection's input, after the PROXY header if there is one.
 * ERR_PROTOCOL if that is refused; ERR_SHUTDOWN for a new connection without one in a drain. */
MUST_USE enum err front_source_read(struct front_connection *connection, struct bytes chunk);

/* -- The limit on connections (front_admission.c) ---------------------------------------------- */

/* Count a connection, from when it is accepted until it is closed. */
void front_admission_enter(struct front_connection *connection);
void front_admission_leave(struct front_connection *connection);

/* The connection that has waited longest, if it must be closed to make room; else NULL. */
struct front_connection *front_admission_excess(struct front *front);

/* Whether the connection must be closed, because its user holds memory that others need. */
bool front_admission_must_close(struct front_connection *connection);

/* Return freed memory to the kernel if much of the budget has changed hands. */
void front_admission_trim(struct front *front);

/* The request's head is here: count the connection for its user. False if that is not known yet. */
bool front_admission_identify(struct front_connection *connection, struct exchange *exchange);

/* Start the exchange and count it, or refuse it with 429. */
void front_admission_start(struct front_connection *connection, struct exchange *exchange);

#endif
