/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Hands the log's checkpoints to a witness outside of the cluster, and says so loudly when the log
 * does not go on from the last one that it has.
 *
 *   IDLE ──▶ READING ──▶ PROVING ──▶ HANDING ──▶ IDLE
 *                ▲                      │
 *                └──────────────────────┘ the witness has another one than we thought
 *
 * READING waits until this server has all that was ever committed: only then is a log that has
 * fewer entries than the witness knows of one that lost some.
 *
 * Owner    create/close/destroy; closed before the store is, destroyed after it.
 * Thread   loop thread; the witness is asked on a thread of its own.
 * Promise  nothing else waits for the witness, but the end of the process for a disk that hangs:
 * the log is closed by then.
 */
#ifndef SERVER_PROOFS_WITNESS_KEEPER_H
#define SERVER_PROOFS_WITNESS_KEEPER_H

#include "log/replica.h"
#include "log/status_pack.h"
#include "server/proofs/prover_host.h"

#define WITNESS_ENTRIES 1000    /* So many entries are handed out at once, */
#define WITNESS_MS (600 * 1000) /* or what there is after so long. */

struct witness_keeper;

struct witness_keeper_options {
    struct env *env;
    struct replica *replica;
    struct prover_host *prover;
    const char *target; /* The URL of a witness (witness_http.h), else a file (witness_file.h). */
    uint64_t entries;   /* 0: WITNESS_ENTRIES. */
};

/* ERR_NO_MEMORY, ERR_TOO_MANY. */
MUST_USE enum err witness_keeper_create(
    const struct witness_keeper_options *options, struct witness_keeper **out_keeper);

/* How the witness is, and how many entries its last checkpoint has that it took from us. Of NULL:
 * there is none. */
struct status_witness witness_keeper_stat(const struct witness_keeper *keeper);

/* No more work is begun. Accepts NULL. */
void witness_keeper_close(struct witness_keeper *keeper);

/* Leaves NULL; accepts NULL inside. */
void witness_keeper_destroy(struct witness_keeper **keeper);

#endif
