/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tells the core thread when a subscriber (core_subscribe()) can wait for its batches. `data` is
 * that of the subscription.
 *
 * Thread   the core thread.
 */
#ifndef API_CORE_SUBSCRIBER_H
#define API_CORE_SUBSCRIBER_H

#include "api/core.h"
#include "base/beacon.h"

/* The subscriber serves no watches and may be busy for long. The others do not wait for it. When it
 * has fallen behind, its next batch is a reset. */
void core_allow_lag(struct core *core, const void *data);

/* `connections` has the subscriber's number of connections, and lives as long as the subscriber.
 * While that is 0, most batches do not wake its thread. */
void core_set_connections(struct core *core, const void *data, const struct beacon *connections);

#endif
