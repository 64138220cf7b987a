/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What may take long is worked at aside, at a front without connections on a thread of its own, so
 * that nobody else on this one waits for it:
 *
 *   this front                              aside
 *   exchange_go_aside() ── env_post() ──▶ another exchange with the same request
 *   the answer          ◀── env_post() ── its reply
 *
 * Owner    the exchange, which waits meanwhile: its head and actor are read there and change
 *          nowhere.
 * Thread   the front's thread.
 */
#ifndef API_EXCHANGE_ERRAND_H
#define API_EXCHANGE_ERRAND_H

#include "api/exchange.h"
#include "base/beacon.h"

struct exchange_errand {
    struct env_job job;
    struct buffer body;    /* Of the request, on its way there. */
    struct exchange *twin; /* There. */
    struct exchange_reply reply;
    struct beacon canceled; /* 1 once the client has disconnected; read by the twin's thread. */
};

/* Whether the request, whose route is found, may take long, and there is another place for it. */
bool exchange_takes_long(const struct exchange *exchange);

/* Have it answered there. */
void exchange_go_aside(struct exchange *exchange);

/* Whether this is a twin whose client has disconnected. It must still reply. */
bool exchange_is_canceled(const struct exchange *exchange);

#endif
