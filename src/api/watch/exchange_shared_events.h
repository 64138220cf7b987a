/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets watches of the same objects send the same bytes. In one round of the dispatcher, the first
 * of them assembles the events, and the following ones only encrypt and write them.
 *
 * Owner    the dispatcher holds the events until its round ends.
 * Thread   the API I/O thread.
 * Limit    only watches of built-in kinds, without selectors, in plain JSON or protobuf.
 */
#ifndef API_WATCH_EXCHANGE_SHARED_EVENTS_H
#define API_WATCH_EXCHANGE_SHARED_EVENTS_H

#include "api/feed.h"
#include "base/buffer.h"

struct exchange;

/* Whether the watch's next events depend only on its resource, namespace, format and cursor. */
bool exchange_shared_events_apply(const struct exchange *exchange);

/* If an equivalent watch has already encoded the next events and the client has room for them, send
 * them and move the cursor to the end of the feed. */
void exchange_shared_events_send(struct exchange *exchange);

/* Cache `events` for equivalent watches, leaving the buffer empty. It holds the `count` encoded
 * events from `from` to the end of the feed. */
void exchange_shared_events_keep(
    struct exchange *exchange, struct feed_cursor from, uint32_t count, struct buffer *events);

#endif
