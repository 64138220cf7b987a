/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_thread.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "base/check.h"

enum { NAME_SIZE = 16, SIGNAL_STACK_SIZE = 64 << 10 };

struct start {
    void *(*run)(void *data);
    void *data;
};

static void *run_thread(void *data)
{
    struct start start = *(struct start *)data;
    void *stack = env_thread_add_signal_stack(), *result;

    result = start.run(start.data);
    free(data); /* Not earlier: the first call gives even an idle thread a heap of its own. */
    if (stack != NULL) {
        CHECK(sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL) == 0);
        CHECK(munmap(stack, SIGNAL_STACK_SIZE) == 0);
    }
    return result;
}

bool env_thread_create(
    const char *name, void *(*run)(void *data), void *data, pthread_t *out_thread)
{
    static const int faults[] = {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP, SIGABRT};
    struct start *start = malloc(sizeof *start);
    char short_name[NAME_SIZE];
    sigset_t blocked, before;
    int code;

    if (start == NULL) {
        return false;
    }
    *start = (struct start){run, data};
    sigfillset(&blocked);
    for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++) {
        sigdelset(&blocked, faults[i]);
    }
    CHECK(pthread_sigmask(SIG_SETMASK, &blocked, &before) == 0);
    code = pthread_create(out_thread, NULL, run_thread, start);
    CHECK(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
    if (code != 0) {
        free(start);
        return false;
    }
    (void)snprintf(short_name, sizeof short_name, "%s", name);
    (void)pthread_setname_np(*out_thread, short_name);
    return true;
}

void *env_thread_add_signal_stack(void)
{
    stack_t stack;

    if (sigaltstack(NULL, &stack) != 0 || (stack.ss_flags & SS_DISABLE) == 0) {
        return NULL;
    }
    stack = (stack_t){.ss_size = SIGNAL_STACK_SIZE,
        .ss_sp = mmap(
            NULL, SIGNAL_STACK_SIZE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)};
    if (stack.ss_sp == MAP_FAILED) {
        return NULL;
    }
    (void)sigaltstack(&stack, NULL);
    return stack.ss_sp;
}
