/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the controllers' timers (reactor_hear()) on every server, so that a new leader continues
 * them. A follower runs the change handlers of the controllers that have timers, and records only
 * when each timer started (docs/internals/timers.md).
 *
 * Thread   the crew's.
 * Limit    one timer for each such controller and existing or recently deleted object.
 */
#ifndef CONTROLLERS_CREW_TIMERS_H
#define CONTROLLERS_CREW_TIMERS_H

#include "controllers/crew.h"

/* Whether timers outlast crew_end(). If so, the crew needs changes, heartbeats and turns on a
 * follower too, and crew_miss() restarts all timers. */
void crew_timers_keep(struct crew *crew, bool keeps_timers);

#endif
