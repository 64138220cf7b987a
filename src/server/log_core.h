/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Connects the API (api/core.h) to the replicated log and the state machine. Writes become Raft
 * proposals, reads become linearizable reads, and applied changes are sent to the API I/O threads.
 *
 * Owner    init/deinit; the storage must not move. Deinitialize it after the API I/O threads and
 *          the replica, which both call into it. The state machine outlives it.
 * Thread   loop thread.
 */
#ifndef SERVER_LOG_CORE_H
#define SERVER_LOG_CORE_H

#include "api/core.h"
#include "base/buffer.h"
#include "log/replica.h"
#include "server/history/past_host.h"
#include "server/proofs/prover_host.h"
#include "server/state_machine.h"

struct log_core {
    struct core *core; /* The interface that the API I/O threads use. */
    struct replica *replica;
    struct state_machine *machine;
    /* This and the next four fields are optional, and must be set before the first request. */
    struct past_host *past_read;
    struct prover_host *prover;
    /* Appends the server's Prometheus metrics. */
    enum err (*on_figures_asked)(void *data, struct buffer *out);
    void *figures_data;
    struct mirror_host *mirror; /* If set, the API rejects writes of objects. */
    struct buffer causes;       /* An encoded, empty struct causes for all proposals. */
    struct state_machine_listener listener;
    bool is_draining; /* The server stops, and does not wait long for a quorum. */
};

/* Fails with ERR_NO_MEMORY. */
MUST_USE enum err log_core_init(struct log_core *log_core, struct env *env, struct replica *replica,
    struct state_machine *machine);

/* As core_drain(). Later proposals have a short timeout. */
void log_core_drain(struct log_core *log_core);

/* Accepts a zeroed or half-built struct. */
void log_core_deinit(struct log_core *log_core);

#endif
