/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Ships the log and snapshots to a backup destination while this server is the leader
 * (docs/internals/decisions/0160-continuous-backup.md).
 *
 * The position is not stored: a new leader lists the destination, checks that its newest entry is
 * one of this log, and continues from there. On every server, the shipper keeps retention from
 * dropping entries that the backup lacks.
 *
 * Owner    create/close/destroy; closed before the replica, destroyed after the store.
 * Thread   loop thread; the log and the snapshots each have a worker for the destination.
 * Limit    one log segment and one compressed snapshot in memory.
 * Promise  nothing waits for the destination, except that a hanging disk delays process exit.
 */
#ifndef SERVER_BACKUP_BACKUP_SHIPPER_H
#define SERVER_BACKUP_BACKUP_SHIPPER_H

#include "log/status_pack.h"
#include "server/authority.h"
#include "server/backup/backup_object.h"
#include "server/backup/backup_store.h"
#include "server/state_machine.h"

struct backup_settings {
    struct backup_store_options store;
    uint64_t retention_ms;
    uint64_t snapshot_ms; /* The interval between snapshots. */
};

struct backup_shipper_options {
    struct env *env;
    const char *dir; /* Data directory. */
    struct store *store;
    struct replica *replica;
    const struct state_machine *machine;
    const struct authority *authority;
    const struct running_time *clock; /* As in store_options. */
    struct backup_settings settings;
};

struct backup_shipper;

/* The error names a wrong setting. An unreachable destination is no error here. */
MUST_USE enum err backup_shipper_create(const struct backup_shipper_options *options,
    struct backup_shipper **out_shipper, struct error *error);

/* The current timeline according to the replicated state. */
struct backup_name backup_shipper_timeline(const struct state_machine *machine);

/* A NULL shipper reports that there is no backup. */
struct status_backup backup_shipper_status(const struct backup_shipper *shipper);

/* Start no more work. Accepts NULL. */
void backup_shipper_close(struct backup_shipper *shipper);

/* Frees `*shipper` and sets it to NULL. It may already be NULL. */
void backup_shipper_destroy(struct backup_shipper **shipper);

#endif
