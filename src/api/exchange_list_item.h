/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An object as a list shows it. That of a large one takes long to make, and cannot be
 * interrupted: it is made aside, on the thread of the front without connections, so that nobody
 * else on this one waits for it.
 *
 *   this front                                 aside
 *   exchange_list_item_begin() ── env_post() ──▶ exchange_list_item_write()
 *   flow.portrait, on_step    ◀── env_post() ── its text
 *
 * Owner    the exchange, which waits meanwhile: what it asked for is read there and changes
 * nowhere. Thread   the front's thread.
 */
#ifndef API_EXCHANGE_LIST_ITEM_H
#define API_EXCHANGE_LIST_ITEM_H

#include "api/exchange_impl.h"
#include "base/protobuf.h"

/* Append the object in JSON; `scratch` has room for what is made on the way. ERR_TOO_BIG,
 * ERR_NO_MEMORY, ERR_CORRUPT. */
MUST_USE enum err exchange_list_item_write(
    struct exchange *exchange, struct object *object, struct arena *scratch, struct buffer *out);

/* The same as a message in protobuf, which may be kept in `writer`. */
MUST_USE enum err exchange_list_item_message(struct exchange *exchange, struct object *object,
    struct arena *scratch, struct protobuf_writer *writer, struct bytes *out_message);

/* Whether it is worth the way, and there is another place for it. */
bool exchange_list_item_takes_long(const struct exchange *exchange, const struct object *object);

/* Have it written there, and go on with `on_step`: its text or message is in
 * exchange->flow.portrait, but for a message that is kept with the object. ERR_NO_MEMORY: then
 * `on_step` is not called. */
MUST_USE enum err exchange_list_item_begin(
    struct exchange *exchange, struct object *object, exchange_step_fn on_step);

#endif
