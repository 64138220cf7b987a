/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Copies from the other servers the Merkle hashes of entries that this server does not have, and
 * learns which checkpoints they have issued (log/transfer/tree_transfer.h).
 *
 * A round visits each peer:   inventory ──▶ store, find a missing tile ◀──▶ request the tile
 *
 * Owner    the caller's storage; closed before the store, deinit after it.
 * Thread   loop thread.
 */
#ifndef SERVER_PROOFS_PROVER_FETCHER_H
#define SERVER_PROOFS_PROVER_FETCHER_H

#include "log/client.h"
#include "log/replica.h"
#include "log/transfer/tree_transfer.h"

/* Paths of VERB_PROVE. The second also makes the server start a round. */
#define PROVER_INVENTORY "inventory"
#define PROVER_REFRESH PROVER_INVENTORY "/refresh"

struct prover_fetcher {
    /* Set by the caller. */
    struct env *env;
    struct store *store;
    struct replica *replica;
    struct tls_context *tls;
    const uint8_t *cluster_id;

    struct env_timer *timer; /* NULL unless it is open. */
    uint64_t rest, pause;    /* Ticks until the next round, and the current backoff. */
    uint32_t position;       /* Of the next member in this round. */
    struct client *client;
    struct client_request request;
    struct store_job job;
    struct buffer arguments, answer;
    struct tree_tile tile; /* Zeroed for the inventory. */
    bool is_busy;
};

/* Append the arguments of VERB_PROVE. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err prover_fetcher_encode(const char *path, struct buffer *out);

/* ERR_NO_MEMORY. */
MUST_USE enum err prover_fetcher_open(struct prover_fetcher *fetcher);

/* Start a round soon. This and the following functions accept a zeroed struct. */
void prover_fetcher_hurry(struct prover_fetcher *fetcher);
void prover_fetcher_close(struct prover_fetcher *fetcher);
void prover_fetcher_deinit(struct prover_fetcher *fetcher);

#endif
