/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The threading design of the API module, and the offloading of slow requests.
 *
 * Each request is a struct exchange, handled by non-blocking callbacks on the I/O thread that owns
 * its connection. Routing, authorization, admission and encoding all run there, on an immutable
 * view of the state. Only linearizable reads and finished commands go to the core thread (core.h).
 * Writes are optimistic: a command names the revisions that it expects, and the request is retried
 * after a conflict.
 *
 * A slow request would block the other connections of its thread. A copy of it, the twin, therefore
 * runs on an offload thread (`aside`) that has no connections:
 *
 *   I/O thread                            offload thread
 *   exchange_go_aside() ── env_post() ──▶ twin
 *   response           ◀── env_post() ──  the twin's response
 *
 * A request whose CEL expressions or patterns turn out to be slow is interrupted before it has
 * written anything (slow/exchange_meter.h). It restarts on the offload thread, and if it is
 * interrupted again, on the evaluator thread.
 *
 * Owner    the original exchange, which waits. The twin reads its head and actor, so they must not
 *          change.
 * Thread   the API I/O thread.
 */
#ifndef API_SLOW_EXCHANGE_ERRAND_H
#define API_SLOW_EXCHANGE_ERRAND_H

#include "api/exchange.h"
#include "api/slow/exchange_meter.h"
#include "api/slow/exchange_turn.h"
#include "base/beacon.h"

struct exchange_errand {
    struct env_job job;
    struct buffer body;    /* The request body, while it is passed between threads. */
    struct exchange *twin; /* The copy of the request on the other thread. */
    struct exchange_reply reply;
    struct exchange_shared *target; /* The thread that runs the twin. */
    const struct core_actor *actor; /* The actor before authentication changed it. */
    struct exchange_meter meter;
    struct exchange_turn turn; /* Used only in a twin. */
    struct beacon canceled;    /* 1 once the client has disconnected; read by the twin's thread. */
};

/* Call after routing. Returns true if the request is expected to be slow and was offloaded.
 * Otherwise it continues on this thread, with a work limit if it writes. */
bool exchange_go_aside(struct exchange *exchange);

/* Whether the request was interrupted, or is an offloaded copy whose client has disconnected. A
 * canceled request must still send a response. */
bool exchange_is_canceled(const struct exchange *exchange);

#endif
