/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Names the current request, or the RollbackDeadline that it enforces, in crash reports.
 *
 * Thread   the exchange's API thread.
 */
#ifndef API_HEALTH_EXCHANGE_ACTIVITY_H
#define API_HEALTH_EXCHANGE_ACTIVITY_H

#include "base/crash/activity.h"

struct exchange;

struct exchange_activity {
    struct activity activity;
    uint8_t key[ACTIVITY_KEY_SIZE]; /* A copy, because the exchange may end first. */
};

void exchange_activity_begin(struct exchange_activity *activity, const struct exchange *exchange);

/* Also accepts a zeroed struct. */
void exchange_activity_end(struct exchange_activity *activity);

/* Call `step`, which may destroy the exchange. */
void exchange_activity_run(struct exchange *exchange, void (*step)(struct exchange *exchange));

#endif
