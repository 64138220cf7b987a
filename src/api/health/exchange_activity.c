/* SPDX-License-Identifier: Apache-2.0 */
#include "api/health/exchange_activity.h"

#include "api/exchange_impl.h"
#include "base/auto.h"
#include "base/crash/activity.h"

void exchange_activity_run(struct exchange *exchange, void (*step)(struct exchange *exchange))
{
    AUTO(activity_end) struct activity activity;
    struct bytes target = exchange->head.target;
    uint8_t path[ACTIVITY_KEY_SIZE];
    size_t size = target.size < sizeof path ? target.size : sizeof path;

    if (size > 0) {
        const uint8_t *query = memchr(target.base, '?', size); /* It may contain secrets. */

        size = query != NULL ? (size_t)(query - target.base) : size;
        memcpy(path, target.base, size);
    }
    activity_begin(&activity, ACTIVITY_OTHER, "request", bytes_of(size > 0 ? path : NULL, size));
    step(exchange);
}
