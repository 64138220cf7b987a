/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/runtime/command_linux.h"

#define ARGS(...) ((const char *const[]){__VA_ARGS__, NULL})

static void the_last_line_tells_why_a_program_failed(void **cmocka_state)
{
    struct error error = {0};
    (void)cmocka_state;

    assert_int_equal(command_run(ARGS("sh", "-c", "echo fine"), 30000, &error), ERR_OK);
    assert_int_equal(
        command_run(ARGS("sh", "-c", "echo first; echo last >&2; exit 4"), 30000, &error), ERR_IO);
    assert_string_equal(error.text, "sh exited with 4: last");
    assert_int_equal(command_run(ARGS("sh", "-c", "head -c 300000 /dev/zero | tr '\\0' x; exit 1"),
                         30000, &error),
        ERR_IO);
}

static void a_program_that_is_not_there_is_told(void **cmocka_state)
{
    char path[256];
    struct error error = {0};
    (void)cmocka_state;

    assert_int_equal(command_run(ARGS("no-such-program-here", "x"), 30000, &error), ERR_NOT_FOUND);
    assert_false(command_find("no-such-program-here", path, sizeof path));
    assert_true(command_find("sh", path, sizeof path));
}

static void a_program_that_does_not_end_is_killed(void **cmocka_state)
{
    struct error error = {0};
    (void)cmocka_state;

    assert_int_equal(command_run(ARGS("sleep", "1000"), 1, &error), ERR_TIMEOUT);
}

static void descriptors_and_variables_are_handed_over(void **cmocka_state)
{
    struct command command = {.args = ARGS("sh", "-c", "echo $GIVEN >&3; exit 7"),
        .env = ARGS("GIVEN=yes"),
        .stdio = {-1, -1, -1}};
    struct error error = {0};
    char text[8] = "";
    int ends[2];
    int pid;
    (void)cmocka_state;

    assert_int_equal(pipe(ends), 0);
    command.extra = ends[1];
    assert_int_equal(command_start(&command, &pid, &error), ERR_OK);
    close(ends[1]);
    assert_int_equal(command_wait(pid), 7);
    assert_int_equal(read(ends[0], text, sizeof text - 1), 4);
    assert_string_equal(text, "yes\n");
    close(ends[0]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_last_line_tells_why_a_program_failed),
        cmocka_unit_test(a_program_that_is_not_there_is_told),
        cmocka_unit_test(a_program_that_does_not_end_is_killed),
        cmocka_unit_test(descriptors_and_variables_are_handed_over),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
