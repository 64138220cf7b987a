/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Serializes an object as an item of a list response. For a large object this is slow and cannot be
 * interrupted, so it is offloaded to the API I/O thread (front) that has no connections. Other
 * requests on this thread then do not wait for it.
 *
 *   this front                                   offload thread
 *   exchange_list_item_begin() ── env_post() ──▶ exchange_list_item_write()
 *   flow.list_item, on_step    ◀── env_post() ── serialized item
 *
 * Owner    the exchange, which waits meanwhile: the offload thread reads its request, and nothing
 *          modifies it.
 * Thread   the front's thread.
 */
#ifndef API_EXCHANGE_LIST_ITEM_H
#define API_EXCHANGE_LIST_ITEM_H

#include "api/exchange_impl.h"
#include "base/protobuf.h"

/*
 * Append the object as JSON; `scratch` holds temporary data. ERR_TOO_BIG, ERR_NO_MEMORY,
 * ERR_CORRUPT.
 */
MUST_USE enum err exchange_list_item_write(
    struct exchange *exchange, struct object *object, struct arena *scratch, struct buffer *out);

/* The same as a protobuf message, which may be stored in `writer`. */
MUST_USE enum err exchange_list_item_message(struct exchange *exchange, struct object *object,
    struct arena *scratch, struct protobuf_writer *writer, struct bytes *out_message);

/* Whether the object is worth offloading and another thread is available. */
bool exchange_list_item_takes_long(const struct exchange *exchange, const struct object *object);

/*
 * Serialize the item on the offload thread, then continue with `on_step`. The text or message is in
 * exchange->flow.list_item, except for a message that is cached with the object. ERR_NO_MEMORY:
 * `on_step` is not called.
 */
MUST_USE enum err exchange_list_item_begin(
    struct exchange *exchange, struct object *object, exchange_step_fn on_step);

/* The text cached with objects that the list's items are copied from; OBJECT_FORMS: none. */
enum object_form exchange_list_item_form(const struct exchange *exchange);
bool exchange_list_item_is_cached(const struct exchange *exchange, const struct object *object);

#endif
