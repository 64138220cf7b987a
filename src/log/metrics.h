/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Figures of the log in Prometheus' text format (exposition format 0.0.4); the list is metrics.def.
 *
 * Thread   any: pure functions.
 */
#ifndef LOG_METRICS_H
#define LOG_METRICS_H

#include "log/peers.h"
#include "log/replica.h"
#include "log/status_pack.h"
#include "log/store.h"

struct metrics_input {
    struct replica_status replica;
    struct store_stat store;
    struct peers_stat peers;
    uint64_t clients;
    uint64_t client_proposals;
    uint64_t client_requests;
    uint64_t strangers;
    uint64_t api_strangers;
    struct status_witness witness;
    struct status_backup backup;
    struct status_history history;
    uint64_t certificate_end_ms; /* Of this server, since 1970-01-01 UTC. */
    uint64_t authority_end_ms;   /* Of what signed it. */
};

/* Append the text. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err metrics_encode(const struct metrics_input *input, struct buffer *out);

#endif
