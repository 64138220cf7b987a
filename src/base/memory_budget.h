/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The memory budget that all work on the history shares within one process: queries, past states,
 * rollback plans and redaction (docs/internals/decisions/0211-history-memory-budget.md).
 *
 * A task opens an account. While the account is active on a thread, the arenas, buffers, maps and
 * objects that the thread allocates count against it. No allocation is refused. Instead, the task
 * calls memory_account_check() wherever it can stop cleanly, such as between two log entries.
 * The account's owner can also end the task there for reasons of its own.
 *
 * Owner    accounts are the caller's storage; a zeroed account is empty.
 * Thread   any; an account is used by one at a time.
 */
#ifndef BASE_MEMORY_BUDGET_H
#define BASE_MEMORY_BUDGET_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"

#define MEMORY_BUDGET_SHARE 3 /* The budget is the process's memory limit divided by this. */

/* Call before other threads start. Without this call, or after one with SIZE_MAX, there is no
 * limit. */
void memory_budget_set(size_t size);
size_t memory_budget_size(void);

/* The bytes that all accounts and holders have now. */
size_t memory_budget_used(void);

/* Change what one holder has from `*held` to `now` bytes. This may exceed the budget. */
void memory_budget_hold(size_t *held, size_t now);

struct memory_account {
    /* Called by each check, which fails with its error. May be NULL. */
    enum err (*interrupt)(struct memory_account *account);
    bool is_exempt;   /* It counts, but is never stopped for its size. */
    enum err failure; /* The result of the first check that failed. */
    ptrdiff_t used;   /* Allocated minus freed bytes. */
    size_t peak;      /* The most that a check has seen. */
    size_t held;      /* Private: the bytes that the budget knows of. */
};

/* Make `account` this thread's active account until memory_account_leave(). */
void memory_account_enter(struct memory_account *account);
void memory_account_leave(void);

/* Return the account's bytes to the budget. */
void memory_account_release(struct memory_account *account);

/* For allocators: the thread allocated `size` bytes, or freed them if it is negative. */
void memory_account_add(ptrdiff_t size);

/*
 * Whether the active account, if any, may go on. ERR_TOO_BIG: it alone exceeds the budget.
 * ERR_TOO_MANY: all together do, and it is not one of the small ones. The errors of its
 * `interrupt`. A failure is final.
 */
MUST_USE enum err memory_account_check(void);

#endif
