/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the fingerprint of this server's log up to an applied entry: 64 bits of the hash chain.
 * Recent ones are in memory, so that comparing them does not depend on the disk.
 *
 * Owner    embedded by the caller; zeroed structs are valid. A busy lookup must not be freed.
 * Thread   loop thread.
 */
#ifndef LOG_DIVERGENCE_CHAIN_LOOKUP_H
#define LOG_DIVERGENCE_CHAIN_LOOKUP_H

#include "log/store.h"

#define CHAIN_RECENT_MAX 16384

/* The fingerprints of the last `count` entries up to `last`. */
struct chain_recent {
    uint64_t last;
    uint64_t count;
    uint64_t fingerprints[CHAIN_RECENT_MAX];
};

/* Call for each applied entry, and for a restored snapshot. */
void chain_recent_add(struct chain_recent *recent, uint64_t index, const struct chain *chain);

struct chain_lookup {
    uint64_t index;
    uint64_t fingerprint; /* The result; 0 if the entry is not retained or not readable. */
    bool is_busy;
    void (*on_done)(struct chain_lookup *lookup);
    struct store_job job;
};

/* Returns true if the result is there at once. Otherwise on_done follows. */
bool chain_lookup_start(struct chain_lookup *lookup, const struct chain_recent *recent,
    struct store *store, uint64_t index);

#endif
