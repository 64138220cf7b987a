/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Names the current request in crash reports (base/crash/activity.h).
 *
 * Thread   the exchange's API thread.
 */
#ifndef API_HEALTH_EXCHANGE_ACTIVITY_H
#define API_HEALTH_EXCHANGE_ACTIVITY_H

struct exchange;

/* Call `step`, which may destroy the exchange. */
void exchange_activity_run(struct exchange *exchange, void (*step)(struct exchange *exchange));

#endif
