/* SPDX-License-Identifier: Apache-2.0 */
#include "base/memory_budget.h"

#include <stdint.h>

#include "base/budget.h"
#include "base/check.h"

enum {
    SMALL_SHARE = 16, /* An account below this part of the budget is not stopped for others. */
    GRAIN =
        64 << 10 /* Accounts are rounded down to this, so that few checks write shared memory. */
};

static struct budget budget = {.held_max = SIZE_MAX};
static _Thread_local struct memory_account *active;

void memory_budget_set(size_t size)
{
    budget.held_max = size;
}

size_t memory_budget_size(void)
{
    return budget.held_max;
}

size_t memory_budget_used(void)
{
    return atomic_load_explicit(&budget.held, memory_order_relaxed);
}

void memory_budget_hold(size_t *held, size_t now)
{
    budget_hold(&budget, held, now);
}

void memory_account_enter(struct memory_account *account)
{
    CHECK(active == NULL);
    active = account;
}

void memory_account_leave(void)
{
    active = NULL;
}

void memory_account_release(struct memory_account *account)
{
    account->used = 0;
    memory_budget_hold(&account->held, 0);
}

void memory_account_add(ptrdiff_t size)
{
    if (active != NULL) {
        active->used += size;
    }
}

enum err memory_account_check(void)
{
    struct memory_account *account = active;
    size_t used;

    if (account == NULL) {
        return ERR_OK;
    }
    if (account->failure == ERR_OK && account->interrupt != NULL) {
        account->failure = account->interrupt(account);
    }
    if (account->failure != ERR_OK) {
        return account->failure;
    }
    used = account->used > 0 ? (size_t)account->used / GRAIN * GRAIN : 0;
    account->peak = used > account->peak ? used : account->peak;
    memory_budget_hold(&account->held, used);
    if (account->is_exempt || used <= budget.held_max / SMALL_SHARE ||
        memory_budget_used() <= budget.held_max) {
        return ERR_OK;
    }
    /* Small accounts are always present, so a retry would not help one that needs nearly all. */
    account->failure =
        used > budget.held_max - budget.held_max / SMALL_SHARE ? ERR_TOO_BIG : ERR_TOO_MANY;
    /* The task is about to free its memory, so the others need not stop too. */
    memory_budget_hold(&account->held, 0);
    return account->failure;
}
