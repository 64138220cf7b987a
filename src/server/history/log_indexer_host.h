/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the log indexer in the background of a server. Under write load it builds one log index per
 * second; otherwise it builds them back to back until none is missing.
 *
 * Owner    create/destroy; closed before the store, destroyed after it.
 * Thread   loop thread; the work runs on the store's workers.
 */
#ifndef SERVER_HISTORY_LOG_INDEXER_HOST_H
#define SERVER_HISTORY_LOG_INDEXER_HOST_H

#include "server/history/past_host.h"

struct log_indexer_host;

/* Fails with ERR_NO_MEMORY. */
MUST_USE enum err log_indexer_host_create(struct env *env, struct store *store,
    struct past_host *past_read, struct log_indexer_host **out_host);

/*
 * Call when an entry body was purged. A replay in progress may contain its data and is abandoned.
 */
void log_indexer_host_invalidate(struct log_indexer_host *host);

/* Start no more work. Accepts NULL. */
void log_indexer_host_close(struct log_indexer_host *host);

/* Frees `*host` and sets it to NULL. It may already be NULL. */
void log_indexer_host_destroy(struct log_indexer_host **host);

#endif
