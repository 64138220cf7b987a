/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the snapshot writer in the background of a server. It periodically writes a historical
 * snapshot of the current state, creates missing snapshots, and rewrites those that contain
 * redacted data.
 *
 * Owner    create/destroy; closed before the store, destroyed after it.
 * Thread   loop thread; the work runs on the store's workers.
 */
#ifndef SERVER_HISTORY_SNAPSHOT_WRITER_HOST_H
#define SERVER_HISTORY_SNAPSHOT_WRITER_HOST_H

#include "history/replay/snapshots/snapshot_writer.h"
#include "server/history/past_host.h"
#include "server/state_machine.h"

struct snapshot_writer_host;

struct snapshot_writer_host_options {
    struct env *env;
    struct store *store;
    struct past_host *past_read;
    const struct state_machine *machine;
    /* Called when a snapshot has been stored; may be NULL. */
    void (*on_stored)(void *data, const struct snapshot_writer_draft *draft);
    void *data;
};

/* Fails with ERR_NO_MEMORY. */
MUST_USE enum err snapshot_writer_host_create(
    const struct snapshot_writer_host_options *options, struct snapshot_writer_host **out_host);

/*
 * Call when entry bodies were purged. A snapshot in progress may contain their data and is
 * abandoned. Snapshots that the purge deleted are recreated.
 */
void snapshot_writer_host_invalidate(struct snapshot_writer_host *host);

/* Whether all snapshots were found free of redacted data since then. Purges are applied only to
 * the oldest snapshot, so until then none may be replayed from it or stored before it. */
bool snapshot_writer_host_is_redacted(const struct snapshot_writer_host *host);

/* Store a snapshot that was fetched or built elsewhere, and empty `draft`. False: busy, try later.
 */
bool snapshot_writer_host_take(
    struct snapshot_writer_host *host, struct snapshot_writer_draft *draft);

/* Revision of the latest known snapshot; 0: none. */
uint64_t snapshot_writer_host_revision(const struct snapshot_writer_host *host);

/* Start no more work. Accepts NULL. */
void snapshot_writer_host_close(struct snapshot_writer_host *host);

/* Frees `*host` and sets it to NULL. It may already be NULL. */
void snapshot_writer_host_destroy(struct snapshot_writer_host **host);

#endif
