/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/output/terminal_prompt_linux.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "support/fake_terminal.h"
#include "unit/unit.h"

static char screen[FAKE_TERMINAL_SCREEN_SIZE];

static int ask(void *data)
{
    (void)data;
    return terminal_prompt_is_possible() && terminal_prompt_confirm("Go?");
}

static int is_possible_without(void *stream)
{
    const int null = open("/dev/null", O_RDWR);

    return null < 0 || dup2(null, *(const int *)stream) < 0 || terminal_prompt_is_possible();
}

TEST(only_yes_confirms)
{
    assert_true(fake_terminal_run("y\n", screen, ask, NULL));
    assert_non_null(strstr(screen, "Go? [y/N] "));
    assert_true(fake_terminal_run(" YES \n", screen, ask, NULL));
    assert_false(fake_terminal_run("\n", screen, ask, NULL));
    assert_false(fake_terminal_run("yellow\n", screen, ask, NULL));
    assert_false(fake_terminal_run("\004", screen, ask, NULL));
}

TEST(a_redirected_stream_rules_out_a_question)
{
    assert_false(fake_terminal_run("", screen, is_possible_without, &(int){STDIN_FILENO}));
    assert_false(fake_terminal_run("", screen, is_possible_without, &(int){STDERR_FILENO}));
    assert_true(fake_terminal_run("", screen, is_possible_without, &(int){STDOUT_FILENO}));
}
