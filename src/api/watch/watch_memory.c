/* SPDX-License-Identifier: Apache-2.0 */
#include "api/watch/watch_memory.h"

#include "base/budget.h"
#include "base/memory_budget.h"

enum { BUDGET_SHARE = 4 };

static struct budget watches;

size_t watch_memory_size(void)
{
    size_t share = memory_budget_size() / BUDGET_SHARE;

    return share < WATCH_MEMORY_MAX ? share : WATCH_MEMORY_MAX;
}

void watch_memory_hold(size_t *held, size_t now)
{
    memory_budget_hold(&(size_t){*held}, now);
    budget_hold(&watches, held, now);
}

bool watch_memory_is_low(void)
{
    return watches.held > watch_memory_size() / 2;
}

bool watch_memory_is_spent(void)
{
    size_t held = watches.held;

    return held > 0 && held >= watch_memory_size();
}
