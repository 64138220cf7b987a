/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Stored custom resources in the version that a request asks for, where that takes a conversion
 * webhook (writer/webhook/webhook_conversion.h).
 *
 *   exchange_converted() is NULL ──▶ exchange_conversion_add() for it and those that follow
 *                                ──▶ exchange_conversion_send() ──▶ on_step, which asks again
 *
 * Owner    the exchange; only the files exchange*.c call this.
 * Thread   the front's thread.
 * Limit    one call has at most EXCHANGE_CONVERSION_OBJECTS_MAX objects, and no more after
 *          EXCHANGE_CONVERSION_SIZE_MAX bytes of them.
 */
#ifndef API_WEBHOOK_EXCHANGE_WEBHOOK_CONVERSION_H
#define API_WEBHOOK_EXCHANGE_WEBHOOK_CONVERSION_H

#include "api/exchange_impl.h"

#define EXCHANGE_CONVERSION_OBJECTS_MAX 500
#define EXCHANGE_CONVERSION_SIZE_MAX (1u << 20)

/* Whether the request needs the webhook for objects that are stored in another version. Reads of
 * the past, reads in a fork and reads of metadata alone do not. */
bool exchange_converts(const struct exchange *exchange);

/* What to read in place of `object`: itself or its conversion. NULL if it has yet to be converted.
 */
struct object *exchange_converted(const struct exchange *exchange, struct object *object);

/* Warn if a read of the past or in a fork may show objects in another version than it asks for. */
void exchange_conversion_warn(struct exchange *exchange);

/* Have the next call convert `object`, unless it is NULL or converted. False: the call is full. */
bool exchange_conversion_add(struct exchange *exchange, struct object *object);

/* The same for the next objects of a walk that `selector` may want; at most `count_max`, unless
 * that is 0. */
void exchange_conversion_add_ahead(struct exchange *exchange, struct view_list objects,
    const struct exchange_selector *selector, uint64_t count_max);

/* Make the call and go on with `on_step`, later. `on_failure` may be called at once. */
void exchange_conversion_send(struct exchange *exchange, exchange_step_fn on_step,
    void (*on_failure)(struct exchange *exchange, struct failure failure));

/* For a read of `object`: what to read in its place. NULL: the request does not go on from here; it
 * was answered, or goes on with `on_step`. */
struct object *exchange_convert_read(
    struct exchange *exchange, struct object *object, exchange_step_fn on_step);

/* For a write to `object`: what to read in its place. NULL: the request does not go on from here;
 * it was answered, or its attempt begins anew. */
struct object *exchange_convert_old(struct exchange *exchange, struct object *object);

/* Give up a conversion that is being collected or is under way. */
void exchange_conversion_deinit(struct exchange *exchange);

#endif
