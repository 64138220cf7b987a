/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts the steps of a computation, and lets its caller interrupt it. A step is about 10 ns.
 *
 * The computation stays pure: it either gives the result that it would give without a meter, or the
 * meter is stopped and the caller discards whatever it returned.
 *
 * Owner    the caller's storage.
 * Thread   that of the computation.
 */
#ifndef BASE_METER_H
#define BASE_METER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

#define METER_INTERVAL 8192 /* Steps between two calls of should_stop(). */

/* The caller sets `should_stop` and zeroes the rest. */
struct meter {
    bool (*should_stop)(struct meter *meter);
    uint64_t steps;
    uint64_t checked_steps; /* The step count at the last call of should_stop(). */
    bool is_stopped;
    struct error rule; /* Optionally names the rule or expression that was interrupted. */
};

/* Count `steps`. False once the meter is stopped. Accepts NULL, which never stops. */
static inline bool meter_add(struct meter *meter, uint64_t steps)
{
    if (meter == NULL) {
        return true;
    }
    meter->steps += steps;
    if (meter->steps - meter->checked_steps >= METER_INTERVAL && !meter->is_stopped) {
        meter->checked_steps = meter->steps;
        meter->is_stopped = meter->should_stop(meter);
    }
    return !meter->is_stopped;
}

/* Accepts NULL. */
static inline bool meter_is_stopped(const struct meter *meter)
{
    return meter != NULL && meter->is_stopped;
}

#endif
