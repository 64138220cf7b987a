/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Timers that Kubernetes' controllers keep in memory. A change handler starts the timer of a key
 * with reactor_hear(). It is lost when a reconcile asks for no further one.
 *
 * Thread   any: a pure function.
 */
#ifndef CONTROLLERS_COMMON_TIMER_START_H
#define CONTROLLERS_COMMON_TIMER_START_H

#include "controllers/reactor.h"

/* When the timer of the reconciled key started, in Unix seconds; 0 if it has none. */
static inline int64_t timer_start_s(const struct reactor_input *input)
{
    return input->silent_ms > input->now_ms ? 0
                                            : (int64_t)((input->now_ms - input->silent_ms) / 1000);
}

#endif
