/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fetches the historical snapshot at which the retained log begins. A server that started from a
 * Raft snapshot (image) gets older entries from its peers
 * (docs/internals/decisions/0006-history-is-fetched.md). If the peers have dropped the start of the
 * log, it can replay these entries only from one of their historical snapshots.
 *
 *   resting ──▶ looking ──▶ asking ──▶ resting
 *
 * "looking" finds where the log and its oldest state begin. "asking" requests from one server the
 * head, the pieces, the table of contents, and the head again.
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

/* ERR_NO_MEMORY. */
MUST_USE enum err snapshot_fetcher_create(
    const struct snapshot_fetcher_options *options, struct snapshot_fetcher **out_fetcher);

/* Send no more requests. Accepts NULL. */
void snapshot_fetcher_close(struct snapshot_fetcher *fetcher);

/* Leaves NULL; accepts NULL inside. */
void snapshot_fetcher_destroy(struct snapshot_fetcher **fetcher);

#endif
