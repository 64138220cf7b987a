/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Has chapters written while the server serves: now and then, of the state as it is. Has those made
 * that are missing, and those anew that have what was redacted.
 *
 * Owner    create/destroy; closed before the store is, destroyed after it.
 * Thread   loop thread; the work is done on workers of the store.
 */
#ifndef SERVER_HISTORY_SNAPSHOT_WRITER_HOST_H
#define SERVER_HISTORY_SNAPSHOT_WRITER_HOST_H

#include "history/replay/snapshot_writer.h"
#include "server/history/past_host.h"
#include "server/state_machine.h"

struct snapshot_writer_host;

struct snapshot_writer_host_options {
    struct env *env;
    struct store *store;
    struct past_host *past_read;
    const struct state_machine *machine;
    /* A chapter stands on the shelf; may be NULL. */
    void (*on_shelved)(void *data, const struct snapshot_writer_draft *draft);
    void *data;
};

/* ERR_NO_MEMORY. */
MUST_USE enum err snapshot_writer_host_create(
    const struct snapshot_writer_host_options *options, struct snapshot_writer_host **out_host);

/* Bodies were purged: a chapter that is being written may have them, and is given up; those that
 * went with them are made again. */
void snapshot_writer_host_spoil(struct snapshot_writer_host *host);

/* Put a chapter on the shelf that is older than all others: `draft` is emptied. False: not now. */
bool snapshot_writer_host_take(
    struct snapshot_writer_host *host, struct snapshot_writer_draft *draft);

/* Revision of the last chapter that is known of; 0: none. */
uint64_t snapshot_writer_host_revision(const struct snapshot_writer_host *host);

/* No more work is begun. Accepts NULL. */
void snapshot_writer_host_close(struct snapshot_writer_host *host);

/* Leaves NULL; accepts NULL inside. */
void snapshot_writer_host_destroy(struct snapshot_writer_host **host);

#endif
