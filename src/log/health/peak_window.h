/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The highest samples of the last three periods. A period lasts until it has two samples, so a peak
 * is forgotten only on newer evidence.
 *
 * Owner    embedded; a zeroed struct is empty.
 * Thread   any: pure functions.
 */
#ifndef LOG_HEALTH_PEAK_WINDOW_H
#define LOG_HEALTH_PEAK_WINDOW_H

#include <stdint.h>

struct peak_window {
    uint32_t peaks[3]; /* The current period's is first. */
    uint32_t samples;  /* In the current period. */
    uint64_t begun_ms;
};

void peak_window_add(
    struct peak_window *window, uint32_t sample, uint64_t now_ms, uint32_t period_ms);

uint32_t peak_window_max(const struct peak_window *window);

/* The highest value that two periods have reached. A single spike does not raise it. */
uint32_t peak_window_repeated(const struct peak_window *window);

#endif
