/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends the log's checkpoints to a transparency-log witness outside the cluster, and raises an
 * alarm if the log is inconsistent with the witness's last checkpoint.
 *
 *   IDLE ──▶ READING ──▶ PROVING ──▶ SENDING ──▶ IDLE
 *                ▲                      │
 *                └──────────────────────┘ the witness has a different checkpoint than expected
 *
 * READING waits until this server has all committed entries. Only then does a log that is shorter
 * than the witness's checkpoint prove that entries were lost.
 *
 * Owner    create/close/destroy; closed before the store, destroyed after it.
 * Thread   loop thread; the witness is contacted on a separate thread.
 * Promise  nothing else waits for the witness, except that a hanging disk delays process exit. The
 *          log is closed by then.
 */
#ifndef SERVER_PROOFS_WITNESS_KEEPER_H
#define SERVER_PROOFS_WITNESS_KEEPER_H

#include "log/replica.h"
#include "log/status_pack.h"
#include "server/proofs/prover_host.h"

#define WITNESS_ENTRIES 1000    /* A checkpoint is sent after this many new entries. */
#define WITNESS_MS (600 * 1000) /* Fewer new entries are sent after this time. */

struct witness_keeper;

struct witness_keeper_options {
    struct env *env;
    struct replica *replica;
    struct prover_host *prover;
    const char *target; /* The URL of a witness (witness_http.h), else a file (witness_file.h). */
    const char *key;    /* The verifier key of a URL's witness. NULL: nothing is confirmed. */
    uint64_t entries;   /* 0: WITNESS_ENTRIES. */
};

/* Why these options, which may be NULL, are invalid; NULL if they are valid. */
const char *witness_keeper_problem(const char *target, const char *key);

/* Fails with ERR_NO_MEMORY, ERR_TOO_MANY, or ERR_MALFORMED for an invalid key. */
MUST_USE enum err witness_keeper_create(
    const struct witness_keeper_options *options, struct witness_keeper **out_keeper);

/*
 * The state of the witness, and the size of the last checkpoint that it accepted from this server.
 * A NULL keeper reports that there is no witness.
 */
struct status_witness witness_keeper_stat(const struct witness_keeper *keeper);

/* Start no more work. Accepts NULL. */
void witness_keeper_close(struct witness_keeper *keeper);

/* Frees `*keeper` and sets it to NULL. It may already be NULL. */
void witness_keeper_destroy(struct witness_keeper **keeper);

#endif
