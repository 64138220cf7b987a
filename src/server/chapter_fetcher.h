/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fetches the state with which the kept log begins. A server that began with an image gets older
 * entries from the others (docs/decisions/0006-history-is-fetched.md); where these have dropped the
 * log's beginning, it can play them only from a chapter of theirs.
 *
 *   resting ──▶ looking ──▶ asking ──▶ resting
 *      where the log and its oldest state begin      one server: head, pieces, guide, head again
 *
 * Owner    create/destroy; closed before the store is, destroyed after it.
 * Thread   loop thread.
 * Limit    one chapter, packed.
 */
#ifndef SERVER_CHAPTER_FETCHER_H
#define SERVER_CHAPTER_FETCHER_H

#include "security/tls.h"
#include "server/scribe_host.h"

struct chapter_fetcher;

struct chapter_fetcher_options {
    struct env *env;
    struct recall_host *recall;
    struct scribe_host *scribe; /* Who gets it. */
    struct tls_context *tls;
    uint8_t cluster_id[16];
    /* Where another server is reached, a further one with each `turn`. False: there is none, or the
     * log lacks nothing that others could have. */
    bool (*find_other)(void *data, uint32_t turn, char out_address[ENV_ADDRESS_MAX]);
    void *data;
};

/* ERR_NO_MEMORY. */
MUST_USE enum err chapter_fetcher_create(
    const struct chapter_fetcher_options *options, struct chapter_fetcher **out_fetcher);

/* No more is asked. Accepts NULL. */
void chapter_fetcher_close(struct chapter_fetcher *fetcher);

/* Leaves NULL; accepts NULL inside. */
void chapter_fetcher_destroy(struct chapter_fetcher **fetcher);

#endif
