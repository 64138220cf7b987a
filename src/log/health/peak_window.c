/* SPDX-License-Identifier: Apache-2.0 */
#include "log/health/peak_window.h"

#include <sys/param.h>

void peak_window_add(
    struct peak_window *window, uint32_t sample, uint64_t now_ms, uint32_t period_ms)
{
    if (window->samples >= 2 && now_ms - window->begun_ms >= period_ms) {
        *window = (struct peak_window){
            .peaks = {0, window->peaks[0], window->peaks[1]}, .begun_ms = now_ms};
    }
    window->peaks[0] = MAX(window->peaks[0], sample);
    window->samples++;
}

uint32_t peak_window_max(const struct peak_window *window)
{
    uint32_t newer = MAX(window->peaks[0], window->peaks[1]);

    return MAX(newer, window->peaks[2]);
}

uint32_t peak_window_repeated(const struct peak_window *window)
{
    uint32_t low = MIN(window->peaks[0], window->peaks[1]);
    uint32_t high = MAX(window->peaks[0], window->peaks[1]);

    high = MIN(high, window->peaks[2]);
    return MAX(low, high);
}
