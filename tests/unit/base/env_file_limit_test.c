/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_file_limit.h"

#include <stdbool.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "unit/unit.h"

enum { SOFT = 100, HARD = 200 };

static bool has_soft_limit(rlim_t expected)
{
    struct rlimit limit;

    return getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur == expected;
}

static bool holds_in_child(bool (*check)(void))
{
    int status = 1;
    pid_t child = fork();

    if (child == 0) {
        _exit(check() ? 0 : 1);
    }
    return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

static bool is_restored(void)
{
    return has_soft_limit(SOFT);
}

static bool is_raised(void)
{
    return setrlimit(RLIMIT_NOFILE, &(struct rlimit){SOFT, HARD}) == 0 &&
           env_file_limit_raise() == HARD && has_soft_limit(HARD) && holds_in_child(is_restored);
}

TEST(the_limit_is_raised_but_not_for_child_processes)
{
    assert_true(holds_in_child(is_raised));
}
