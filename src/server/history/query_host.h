/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the history queries of API clients on the server: history, diff, blame and why.
 *
 * Thread   loop thread.
 */
#ifndef SERVER_HISTORY_QUERY_HOST_H
#define SERVER_HISTORY_QUERY_HOST_H

#include "api/core.h"
#include "server/history/past_host.h"

/*
 * Answer `asked` asynchronously with core_inquired(). Errors as past_host_submit(), in which case
 * it is not answered.
 */
MUST_USE enum err query_host_ask(struct past_host *host, struct core_inquiry *asked);

#endif
