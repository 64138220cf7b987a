/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watch catch-up: if a watch starts at a resourceVersion older than the changes this server has
 * seen since it started, the missing events are read from the log.
 *
 * Owner    embedded in each watch.
 * Thread   the API I/O thread.
 */
#ifndef API_HISTORY_EXCHANGE_WATCH_CATCHUP_H
#define API_HISTORY_EXCHANGE_WATCH_CATCHUP_H

#include "api/core.h"

struct exchange;

enum exchange_watch_catchup_phase {
    CATCHUP_OVER,      /* The watch cache has the remaining changes. */
    CATCHUP_WANTED,    /* Changes must be requested. */
    CATCHUP_REQUESTED, /* The request is in flight. */
    CATCHUP_PUT_OFF,   /* Too many requests: retry at the next tick. */
    CATCHUP_TOLD,      /* Changes have arrived, and are sent from `next` on. */
    CATCHUP_FAILED,    /* The changes are no longer retained. */
};

struct exchange_watch_catchup_read {
    struct core_catchup request;
    struct exchange *exchange;
};

struct exchange_watch_catchup {
    enum exchange_watch_catchup_phase phase;
    struct exchange_watch_catchup_read
        *read; /* In the exchange's arena; NULL until it is needed. */
    uint32_t next;
    size_t size; /* The memory of the changes that have arrived. */
};

/*
 * Start catch-up for a watch that begins after `revision`, which is older than the watch cache.
 * Returns false if the user may not read that far back.
 */
bool exchange_watch_catchup_begin(struct exchange *exchange, uint64_t revision);
void exchange_watch_catchup_deinit(struct exchange *exchange);

/* Request the next changes, after watch.revision. */
void exchange_watch_catchup_ask(struct exchange *exchange);

/* The next change; NULL at the end of the batch, when the phase says what follows. */
const struct change *exchange_watch_catchup_next(struct exchange *exchange);

#endif
