/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The API's core joined to a server's log and state: what fronts write is proposed, what they read
 * is the newest state, and they hear of every change.
 *
 * Owner    init/deinit, in storage that stays where it is; after the fronts, which answer to it,
 *          and after the replica, which owes it answers. The machine outlives it.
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
    struct core *core; /* For fronts. */
    struct replica *replica;
    struct state_machine *machine;
    struct past_host *past_read; /* May be set before the first request; NULL: there is no past. */
    struct prover_host *prover;  /* The same for proofs. */
    /* The same: appends what the server tells of itself; NULL: nothing. */
    enum err (*on_figures_asked)(void *data, struct buffer *out);
    void *figures_data;
    struct mirror_host *mirror; /* The same; if set, the API writes no objects. */
    struct buffer causes;       /* Encoded: none. */
    struct state_machine_listener listener;
};

/* ERR_NO_MEMORY. */
MUST_USE enum err log_core_init(struct log_core *log_core, struct env *env, struct replica *replica,
    struct state_machine *machine);

/* Accepts a zeroed or half-built struct. */
void log_core_deinit(struct log_core *log_core);

#endif
