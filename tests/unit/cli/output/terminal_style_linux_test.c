/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/output/terminal_style_linux.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "unit/unit.h"

static struct terminal_style style_of(const char *path, const char *no_colour)
{
    int saved = dup(STDOUT_FILENO), file = open(path, O_RDWR | O_NOCTTY);
    struct terminal_style style;

    assert_int_equal(setenv("TERM", "xterm", 1) + setenv("NO_COLOR", no_colour, 1), 0);
    (void)ioctl(file, TIOCSWINSZ, &(struct winsize){.ws_col = 90});
    assert_int_equal(dup2(file, STDOUT_FILENO), STDOUT_FILENO);
    style = terminal_style_of(stdout);
    assert_int_equal(dup2(saved, STDOUT_FILENO), STDOUT_FILENO);
    assert_int_equal(close(saved) + close(file), 0);
    return style;
}

TEST(only_a_terminal_has_a_width_and_colour)
{
    assert_int_equal(style_of("/dev/ptmx", "").columns, 90);
    assert_true(style_of("/dev/ptmx", "").has_colour);
    assert_false(style_of("/dev/ptmx", "1").has_colour);
    assert_int_equal(style_of("/dev/null", "").columns, 0);
    assert_false(style_of("/dev/null", "").has_colour);
}
