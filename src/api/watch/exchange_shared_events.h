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

/* Send the events of an equal watch and move the cursor to the end, if there are any and the client
 * has room for them. */
void exchange_shared_events_send(struct exchange *exchange);

/* Take `events`, which is empty afterwards: the `count` events from `from` to the end of the feed.
 */
void exchange_shared_events_keep(
    struct exchange *exchange, struct feed_cursor from, uint32_t count, struct buffer *events);

#endif
