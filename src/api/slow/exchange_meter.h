/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Interrupts a request's CEL expressions and regular expressions when its deadline passes, its
 * client disconnects, or they exceed the thread's step limit. The handler's response is then
 * discarded. At the step limit the request restarts on another thread; at the deadline it gets 504.
 *
 * Owner    the exchange. The documents of an apply share its meter.
 * Thread   the API I/O thread.
 */
#ifndef API_SLOW_EXCHANGE_METER_H
#define API_SLOW_EXCHANGE_METER_H

#include "api/exchange.h"
#include "base/meter.h"

/* Evaluation steps per write, after which the request moves to the next thread. */
#define EXCHANGE_METER_FRONT_STEPS 200000
#define EXCHANGE_METER_ASIDE_STEPS 1000000

/* Default deadlines, which the `timeout` query parameter can shorten. The first is Kubernetes'
 * limit for a write. */
#define EXCHANGE_METER_OBJECT_MS 34000
#define EXCHANGE_METER_RECORD_MS 300000

/* A history query's budget, unless half of the time to its deadline is less. */
#define EXCHANGE_METER_QUERY_MS 60000

/* Starts zeroed. */
struct exchange_meter {
    struct meter meter;
    uint64_t begun_ms, deadline_ms; /* On the env_now_ms() clock. A restart keeps `begun_ms`. */
    uint64_t steps_max;
    /* Restarts the request on another thread. If it is NULL, `steps_max` does not apply. */
    void (*move)(struct exchange *exchange);
    /* Called instead of sending the response if the meter was stopped. */
    void (*on_interrupted)(struct exchange *exchange);
};

/* Returns false, after sending an error response, if the `timeout` parameter is no duration. */
bool exchange_meter_check_timeout(struct exchange *exchange);

/* Start metering. The caller must have set `begun_ms`. */
void exchange_meter_begin(
    struct exchange *exchange, uint64_t steps_max, void (*move)(struct exchange *exchange));

/* Reset the step count for the request's next write, and return its meter. Returns NULL if the
 * request is not metered. */
struct meter *exchange_meter_renew(struct exchange *exchange);

/* Returns false, after sending an error response, if the deadline has passed or the client has
 * disconnected. */
bool exchange_meter_check(struct exchange *exchange);

#endif
