/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads past states for the API's point-in-time requests, and past changes for watch catch-up.
 *
 * Thread   loop thread.
 */
#ifndef SERVER_HISTORY_PAST_READER_H
#define SERVER_HISTORY_PAST_READER_H

#include "api/core.h"
#include "server/history/past_host.h"

/*
 * Answer `asked` asynchronously through the core. Errors as past_host_submit(), in which case it is
 * not answered.
 */
MUST_USE enum err past_reader_ask(struct past_host *host, struct core_read_past *asked);

/* The same for watch catch-up. `revision` is the latest revision assigned so far. */
MUST_USE enum err past_reader_catchup(
    struct past_host *host, uint64_t revision, struct core_catchup *asked);

#endif
