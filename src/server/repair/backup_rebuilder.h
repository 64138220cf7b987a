/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rebuilds the oldest historical snapshot from the continuous backup if it is damaged.
 * The retained log cannot, because it is replayed from that snapshot.
 *
 * Owner    create/close/destroy; closed before the replica, destroyed after the store.
 * Thread   loop thread; the replay runs on a worker of its own.
 * Limit    one whole state in memory while it runs.
 */
#ifndef SERVER_REPAIR_BACKUP_REBUILDER_H
#define SERVER_REPAIR_BACKUP_REBUILDER_H

#include "server/backup/backup_shipper.h"
#include "server/health/server_events.h"
#include "server/history/history_hosts.h"

struct backup_rebuilder;

/* ERR_NO_MEMORY, and as backup_key_derive(). */
MUST_USE enum err backup_rebuilder_create(const struct backup_shipper_options *options,
    struct history_hosts *history, struct server_events *events,
    struct backup_rebuilder **out_rebuilder);

/* Check whether past states are missing. A failure is reported as an event, and retried unless the
 * backup lacks these states. This and close accept NULL. */
void backup_rebuilder_request(struct backup_rebuilder *rebuilder);

void backup_rebuilder_close(struct backup_rebuilder *rebuilder);

/* Frees `*rebuilder` and sets it to NULL. It may already be NULL. */
void backup_rebuilder_destroy(struct backup_rebuilder **rebuilder);

#endif
