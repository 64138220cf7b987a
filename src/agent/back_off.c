/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/back_off.h"

#include "base/backoff.h"

uint64_t back_off_delay(const struct back_off *back_off, uint64_t now_ms)
{
    return now_ms - back_off->tried_ms > BACK_OFF_RESET_MS ? 0 : back_off->delay_ms;
}

void back_off_grow(struct back_off *back_off, uint64_t now_ms)
{
    uint64_t delay_ms = back_off_delay(back_off, now_ms);

    back_off->delay_ms =
        delay_ms == 0 ? BACK_OFF_FIRST_MS : backoff_exact(delay_ms, BACK_OFF_MAX_MS, 1);
    back_off->tried_ms = now_ms;
}
