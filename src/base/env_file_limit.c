/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_file_limit.h"

#include <pthread.h>
#include <sys/resource.h>

#include "base/check.h"

static struct rlimit original;

static void restore_in_child(void)
{
    (void)setrlimit(RLIMIT_NOFILE, &original);
}

uint64_t env_file_limit_raise(void)
{
    struct rlimit limit;

    CHECK(getrlimit(RLIMIT_NOFILE, &limit) == 0);
    if (limit.rlim_cur == limit.rlim_max) {
        return limit.rlim_cur;
    }
    original = limit;
    limit.rlim_cur = limit.rlim_max;
    return pthread_atfork(NULL, NULL, restore_in_child) == 0 &&
                   setrlimit(RLIMIT_NOFILE, &limit) == 0
               ? limit.rlim_cur
               : original.rlim_cur;
}
