/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes Events about servers: storage damage, crashes and changes of health. The Events wait until
 * the cluster accepts writes.
 *
 * Owner    create/close/destroy; closed before the replica, destroyed after it.
 * Thread   loop thread.
 * Limit    SERVER_EVENTS_MAX waiting Events. Further ones are only in the server's log output.
 */
#ifndef SERVER_HEALTH_SERVER_EVENTS_H
#define SERVER_HEALTH_SERVER_EVENTS_H

#include "server/record_writer.h"

#define SERVER_EVENTS_MAX 32

struct server_events;

/* Fails with ERR_NO_MEMORY. */
MUST_USE enum err server_events_create(struct env *env, struct replica *replica,
    const struct state_machine *machine, struct server_events **out_events);

/* Queue an Event about that server, or about this one for 0. The message is copied, and the reason
 * must be a constant. A `first_ms` of 0 means now. Accepts NULL for `events`. */
void server_events_add(
    struct server_events *events, uint64_t server_id, const struct server_event *event);

/* Write nothing more. Accepts NULL. */
void server_events_close(struct server_events *events);

/* Frees `*events` and sets it to NULL. It may already be NULL. */
void server_events_destroy(struct server_events **events);

#endif
