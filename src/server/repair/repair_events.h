/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes an Event for each case of storage damage and each repair. The Events wait until the
 * cluster accepts writes.
 *
 * Owner    create/close/destroy; closed before the replica, destroyed after it.
 * Thread   loop thread.
 * Limit    REPAIR_EVENTS_MAX waiting Events. Further ones are only in the server's log output.
 */
#ifndef SERVER_REPAIR_REPAIR_EVENTS_H
#define SERVER_REPAIR_REPAIR_EVENTS_H

#include "log/replica.h"
#include "server/state_machine.h"

#define REPAIR_EVENTS_MAX 32

struct repair_events;

/* Fails with ERR_NO_MEMORY. */
MUST_USE enum err repair_events_create(struct env *env, struct replica *replica,
    const struct state_machine *machine, struct repair_events **out_events);

void repair_events_add(
    struct repair_events *events, enum replica_repair_event event, const char *text);

/* Write nothing more. Accepts NULL. */
void repair_events_close(struct repair_events *events);

/* Frees `*events` and sets it to NULL. It may already be NULL. */
void repair_events_destroy(struct repair_events **events);

#endif
