/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/confinement/child_linux.h"
#include "support/confinement/confined_process.h"
#include "unit/unit.h"

#define NAME "reckon-test"

enum { STRAY_FD = 100 };

static const struct confinement nothing = {0};

/* Write to the given descriptor whether the start was clean, and wait. */
static int run_child(void)
{
    bool is_clean =
        getenv("PASSED") != NULL && getenv("PASSED_NOT") == NULL && fcntl(STRAY_FD, F_GETFD) < 0;
    char byte;

    child_confine(&nothing);
    (void)!write(CHILD_FIRST_FD, is_clean ? "y" : "n", 1);
    return (int)read(CHILD_CHANNEL_FD, &byte, 1);
}

TEST(a_child_gets_only_what_it_is_given)
{
    static const char *const variables[] = {"PASSED", NULL};
    struct child child = {0};
    unsigned skipped = 1;
    int ends[2];
    char verdict;

    confined_process_require_root();
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(dup2(ends[0], STRAY_FD), STRAY_FD);
    assert_int_equal(setenv("PASSED", "1", 1) | setenv("PASSED_NOT", "1", 1), 0);
    assert_int_equal(child_start(
                         &(struct child_options){
                             .name = NAME, .variables = variables, .fds = &ends[1], .fd_count = 1},
                         &child, NULL),
        ERR_OK);
    assert_int_equal(child_await_ready(child.channel, -1, &skipped, NULL), ERR_OK);
    assert_int_equal(skipped, 0);
    assert_int_equal(read(ends[0], &verdict, 1), 1);
    assert_int_equal(verdict, 'y');
    confined_process_inspect(child.pid, &nothing, "/etc/passwd");
    assert_int_equal(child_stop(&child), 128 + SIGKILL);
    assert_int_equal(child_stop(&child), 0);
}

int main(int argc, char **argv)
{
    if (argc == 1 && strcmp(argv[0], NAME) == 0) {
        _exit(run_child());
    }
    return unit_run(NULL, NULL);
}
