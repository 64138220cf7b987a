/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends the renewals of node Leases to watches. They are heartbeats, so the feed does not have them
 * (docs/internals/decisions/0075-heartbeats.md).
 *
 * Owner    the watch.
 * Thread   the API I/O thread.
 * Promise  a renewal follows all changes up to its resourceVersion, and precedes all later ones.
 */
#ifndef API_WATCH_EXCHANGE_RENEWALS_H
#define API_WATCH_EXCHANGE_RENEWALS_H

#include "api/exchange.h"

/* Once a second: if the watch is up to date, send the Leases that were renewed since the last time.
 * Those for which the client has no room follow later. */
void exchange_renewals_tick(struct exchange *exchange);

/* Whether a precondition on `revision` holds for `object` of exchange->view. A renewal has the
 * watch's revision, so every revision since a node Lease's last logged change is good. */
bool exchange_renewals_is_current(
    const struct exchange *exchange, const struct object *object, uint64_t revision);

#endif
