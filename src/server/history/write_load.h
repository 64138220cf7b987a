/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects the write load. Under low load, background work need not yield to writes. Under high
 * load, only urgent background work runs.
 *
 * Owner    the caller's storage; a zeroed struct is ready.
 * Thread   loop thread.
 */
#ifndef SERVER_HISTORY_WRITE_LOAD_H
#define SERVER_HISTORY_WRITE_LOAD_H

#include "log/store.h"

/* The load is low if fewer entries were committed in the last one to two seconds. */
#define WRITE_LOAD_LOW_ENTRIES 200
/* The load is high if more entries were committed between the last two ticks. */
#define WRITE_LOAD_HIGH_ENTRIES 8192

struct write_load {
    uint64_t committed[2]; /* The commit index at the last two ticks. */
};

/* To be called once a second. */
static inline void write_load_tick(struct write_load *write_load, const struct store *store)
{
    write_load->committed[1] = write_load->committed[0];
    write_load->committed[0] = store_committed(store);
}

static inline bool write_load_is_low(const struct write_load *write_load, const struct store *store)
{
    return store_committed(store) - write_load->committed[1] < WRITE_LOAD_LOW_ENTRIES;
}

static inline bool write_load_is_high(const struct write_load *write_load)
{
    return write_load->committed[1] > 0 &&
           write_load->committed[0] - write_load->committed[1] > WRITE_LOAD_HIGH_ENTRIES;
}

#endif
