/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fetches the historical snapshot at which the retained log begins. A server that started from a
 * Raft snapshot gets older entries from its peers
 * (docs/internals/decisions/0006-history-is-fetched.md). If the peers have dropped the start of the
 * log, it can replay these entries only from one of their historical snapshots.
 *
 * A periodic check compares the oldest entry with the oldest snapshot. If a snapshot is missing,
 * the fetcher requests from one peer its header, its pieces, its table of contents, and the header
 * again.
 *
 * Owner    create/destroy; closed before the store, destroyed after it.
 * Thread   loop thread.
 * Limit    one compressed snapshot.
 */
#ifndef SERVER_HISTORY_SNAPSHOT_FETCHER_H
#define SERVER_HISTORY_SNAPSHOT_FETCHER_H

#include "security/tls.h"
#include "server/history/snapshot_writer_host.h"

struct snapshot_fetcher;

struct snapshot_fetcher_options {
    struct env *env;
    struct past_host *past_read;
    struct snapshot_writer_host *snapshot_writer; /* Receives the fetched snapshot. */
    struct tls_context *tls;
    uint8_t cluster_id[16];
    /*
     * Get the address of another server, a different one for each `turn`. False: there is none, or
     * the log lacks nothing that others could have.
     */
    bool (*find_other)(void *data, uint32_t turn, char out_address[ENV_ADDRESS_MAX]);
    void *data;
};

/* Fails with ERR_NO_MEMORY. */
MUST_USE enum err snapshot_fetcher_create(
    const struct snapshot_fetcher_options *options, struct snapshot_fetcher **out_fetcher);

/* Check again soon. Accepts NULL. */
void snapshot_fetcher_hurry(struct snapshot_fetcher *fetcher);

/* Send no more requests. Accepts NULL. */
void snapshot_fetcher_close(struct snapshot_fetcher *fetcher);

/* Frees `*fetcher` and sets it to NULL. It may already be NULL. */
void snapshot_fetcher_destroy(struct snapshot_fetcher **fetcher);

#endif
