/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watch catch-up: if a watch starts at a resourceVersion older than the changes this server has
 * seen since it started, the missing events are read from the log.
 *
 * Owner    embedded in each watch.
 * Thread   the API I/O thread (front).
 */
#ifndef API_HISTORY_EXCHANGE_WATCH_CATCHUP_H
#define API_HISTORY_EXCHANGE_WATCH_CATCHUP_H

#include "api/core.h"

struct exchange;

enum exchange_watch_catchup_phase {
    CATCHUP_OVER,    /* The window has the rest. */
    CATCHUP_WANTED,  /* To be asked for. */
    CATCHUP_ASKED,   /* Under way. */
    CATCHUP_PUT_OFF, /* Too many ask: in the next tick. */
    CATCHUP_TOLD,    /* Some are there, and are told from `next` on. */
    CATCHUP_FAILED,  /* They are no longer kept. */
};

struct exchange_watch_catchup {
    enum exchange_watch_catchup_phase phase;
    struct core_catchup asked;
    uint32_t next;
};

/* A watch begins behind `revision`, which the window does not reach. False: it may not. */
bool exchange_watch_catchup_begin(struct exchange *exchange, uint64_t revision);
void exchange_watch_catchup_deinit(struct exchange *exchange);

/* Ask for the next ones, behind watch.revision. */
void exchange_watch_catchup_ask(struct exchange *exchange);

/* The next change; NULL where these were all: the phase says what comes. */
const struct change *exchange_watch_catchup_next(struct exchange *exchange);

#endif
