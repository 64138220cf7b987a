/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The token buckets of the admission plugin EventRateLimit.
 *
 * Owner    create/destroy; one per server.
 * Thread   any.
 * Limit    a limit's cache size, and at most EVENT_LIMITER_BUCKETS_MAX buckets; the least recently
 *          used bucket is forgotten.
 */
#ifndef API_ADMISSION_EVENT_LIMITER_H
#define API_ADMISSION_EVENT_LIMITER_H

#include "base/siphash.h"
#include "schema/config/plugin_config.h"

#define EVENT_LIMITER_BUCKETS_MAX (1u << 20)

struct event_limiter;

/* ERR_NO_MEMORY. */
MUST_USE enum err event_limiter_create(
    const uint8_t seed[SIPHASH_KEY_SIZE], struct event_limiter **out_limiter);
void event_limiter_destroy(struct event_limiter **limiter);

/* Take a token for each of `limits`, a value of SETTING_EVENT_RATE_LIMITS, from the bucket of its
 * type's key. ERR_TOO_MANY names the first empty bucket; ERR_NO_MEMORY. */
MUST_USE enum err event_limiter_take(struct event_limiter *limiter, struct bytes limits,
    const struct bytes keys[EVENT_LIMIT_TYPES], uint64_t now_ms, struct error *error);

#endif
