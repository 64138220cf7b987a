/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fetches the state with which the kept log begins. A server that began with an image gets older
 * entries from the others (docs/internals/decisions/0006-history-is-fetched.md); where these have
 * dropped the log's beginning, it can play them only from a chapter of theirs.
 *
 *   resting ──▶ looking ──▶ asking ──▶ resting
 *      where the log and its oldest state begin      one server: head, pieces, guide, head again
 *
 * Owner    create/destroy; closed before the store is, destroyed after it.
 * Thread   loop thread.
 * Limit    one chapter, packed.
 */
#ifndef SERVER_HISTORY_SNAPSHOT_FETCHER_H
#define SERVER_HISTORY_SNAPSHOT_FETCHER_H

#include "security/tls.h"
#include "server/history/snapshot_writer_host.h"

struct snapshot_fetcher;

struct snapshot_fetcher_options {
    struct env *env;
    struct past_host *past_read;
    struct snapshot_writer_host *snapshot_writer; /* Who gets it. */
    struct tls_context *tls;
    uint8_t cluster_id[16];
    /* Where another server is reached, a further one with each `turn`. False: there is none, or the
     * log lacks nothing that others could have. */
    bool (*find_other)(void *data, uint32_t turn, char out_address[ENV_ADDRESS_MAX]);
    void *data;
};

/* ERR_NO_MEMORY. */
MUST_USE enum err snapshot_fetcher_create(
    const struct snapshot_fetcher_options *options, struct snapshot_fetcher **out_fetcher);

/* No more is asked. Accepts NULL. */
void snapshot_fetcher_close(struct snapshot_fetcher *fetcher);

/* Leaves NULL; accepts NULL inside. */
void snapshot_fetcher_destroy(struct snapshot_fetcher **fetcher);

#endif
