/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts a request against its user's part of the memory budget (base/memory_user.h).
 *
 * Owner    embedded in each exchange.
 * Thread   the exchange's.
 */
#ifndef API_MEMORY_EXCHANGE_MEMORY_H
#define API_MEMORY_EXCHANGE_MEMORY_H

#include "base/memory_user.h"
#include "base/metric_text.h"

/* The message of each 429 for lack of memory. */
#define EXCHANGE_MEMORY_TEXT                                                                       \
    "the server's memory budget has no room for more connections, watches and requests of this "   \
    "user, please try again later"

struct exchange;

typedef void (*exchange_memory_fn)(void *data, struct exchange *exchange);

struct exchange_memory {
    struct memory_user *user; /* A reference; NULL for the server's own requests. */
    size_t cost;              /* Fixed, while the request is open. */
    size_t held;              /* See exchange_note_held(). */
    exchange_memory_fn on_verified;
    void *data;
};

/* The user of a request that has not started, with a reference. NULL if the token is not valid, or
 * needs exchange_memory_verify(). The request is still authenticated when it starts. */
struct memory_user *exchange_memory_find_user(struct exchange *exchange);

/* Ask an identity provider or the authentication webhook for the token's user. `on_verified` runs
 * immediately or later, unless the exchange is destroyed or fails first. */
void exchange_memory_verify(struct exchange *exchange, exchange_memory_fn on_verified, void *data);

/* From now on, count the request for `user`, with a fixed cost. NULL and 0 end the counting. */
void exchange_memory_charge(struct exchange *exchange, struct memory_user *user, size_t cost);

void exchange_memory_write_metrics(const struct exchange *exchange, struct metric_text *text);

#endif
