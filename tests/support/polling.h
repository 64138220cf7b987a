/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Polls the state of another process without keeping a core busy.
 *
 * Limit    POLLING_TIMEOUT_S, which only ends a test that hangs.
 */
#ifndef SUPPORT_POLLING_H
#define SUPPORT_POLLING_H

#include <stdbool.h>
#include <time.h>

enum { POLLING_TIMEOUT_S = 180, POLLING_PAUSE_NS = 25 * 1000 * 1000 };

/* Pause between two attempts of a wait that began at `start`. Returns false after the timeout. */
static inline bool polling_pause(time_t start)
{
    (void)nanosleep(&(struct timespec){.tv_nsec = POLLING_PAUSE_NS}, NULL);
    return time(NULL) - start < POLLING_TIMEOUT_S;
}

#endif
