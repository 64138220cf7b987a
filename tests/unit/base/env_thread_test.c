/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_thread.h"

#include <signal.h>

#include "unit/unit.h"

static void *read_mask(void *data)
{
    stack_t stack;

    (void)pthread_sigmask(SIG_SETMASK, NULL, data);
    return sigaltstack(NULL, &stack) == 0 && (stack.ss_flags & SS_DISABLE) == 0 ? data : NULL;
}

TEST(a_thread_handles_its_faults_and_no_other_signals)
{
    pthread_t thread;
    sigset_t blocked;
    void *has_stack = NULL;

    assert_true(env_thread_create("test", read_mask, &blocked, &thread));
    assert_int_equal(pthread_join(thread, &has_stack), 0);
    assert_non_null(has_stack);
    assert_true(sigismember(&blocked, SIGTERM));
    assert_false(sigismember(&blocked, SIGBUS));
    assert_false(sigismember(&blocked, SIGSEGV));
}
