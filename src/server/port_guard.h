/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Enforces revocations on the peer port: a revoked certificate cannot connect, and its open
 * connections are closed.
 *
 * The access of servers depends on Raft membership instead, which the peers component checks,
 * because a server that is being removed still votes on its removal.
 *
 * Owner    the caller's zeroed storage; init/deinit. The state machine and the peers outlive it.
 * Thread   loop thread.
 */
#ifndef SERVER_PORT_GUARD_H
#define SERVER_PORT_GUARD_H

#include "log/desk.h"
#include "log/peers.h"
#include "server/state_machine.h"

struct port_guard {
    const struct state_machine *machine;
    struct peers *peers;
    struct desk *desk; /* The admin RPC handler; NULL until clients are served. */
    struct state_machine_listener listener;
};

void port_guard_init(struct port_guard *guard, struct state_machine *machine, struct peers *peers);

/* Also check the admin clients of `desk`, which must live until the last entry is applied. */
void port_guard_serve(struct port_guard *guard, struct desk *desk);

/* Accepts a zeroed guard. */
void port_guard_deinit(struct port_guard *guard);

#endif
