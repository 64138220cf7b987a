/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Converts stored custom resources to the requested version with a conversion webhook
 * (writer/webhook/webhook_conversion.h).
 *
 * When exchange_converted() returns NULL, the handler queues that object and the following ones
 * with exchange_conversion_add(), calls exchange_conversion_send(), and tries again in `on_step`.
 *
 * Owner    the exchange; only the files exchange*.c call this.
 * Thread   the API I/O thread.
 * Limit    a call is full at EXCHANGE_CONVERSION_OBJECTS_MAX objects or
 *          EXCHANGE_CONVERSION_SIZE_MAX bytes.
 */
#ifndef API_WEBHOOK_EXCHANGE_WEBHOOK_CONVERSION_H
#define API_WEBHOOK_EXCHANGE_WEBHOOK_CONVERSION_H

#include "api/exchange_impl.h"

#define EXCHANGE_CONVERSION_OBJECTS_MAX 500
#define EXCHANGE_CONVERSION_SIZE_MAX (1u << 20)

/* Whether the request needs the webhook for objects that are stored in another version. Reads of
 * the past, reads in a fork and reads of metadata alone do not. */
bool exchange_converts(const struct exchange *exchange);

/* Returns `object` if it needs no conversion, its converted copy, or NULL if that does not exist
 * yet. */
struct object *exchange_converted(const struct exchange *exchange, struct object *object);

/* Warn the client if objects may be returned in their stored version, because point-in-time reads
 * and forks call no conversion webhooks. */
void exchange_conversion_warn(struct exchange *exchange);

/* Queue `object` for the next call, unless it is NULL or converted. Returns false if the call is
 * full. */
bool exchange_conversion_add(struct exchange *exchange, struct object *object);

/* Queue the upcoming `objects` that may match `selector`, at most `count_max` unless that is 0. */
void exchange_conversion_add_ahead(struct exchange *exchange, struct view_list objects,
    const struct exchange_selector *selector, uint64_t count_max);

/* Call the webhook; `on_step` runs later. `on_failure` may be called immediately. */
void exchange_conversion_send(struct exchange *exchange, exchange_step_fn on_step,
    void (*on_failure)(struct exchange *exchange, struct failure failure));

/* Convert `object` for a read. On NULL the caller must return: an error response was sent, or
 * `on_step` will be called. */
struct object *exchange_convert_read(
    struct exchange *exchange, struct object *object, exchange_step_fn on_step);

/* Convert the old version of an object for a write. On NULL the caller must return: an error
 * response was sent, or the write will be retried. */
struct object *exchange_convert_old(struct exchange *exchange, struct object *object);

/* Give up a conversion that is being collected or is under way. */
void exchange_conversion_deinit(struct exchange *exchange);

#endif
