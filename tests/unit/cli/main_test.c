/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "support/reckon_rig.h"

static struct reckon_rig rig;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_init(&rig, RECKON);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_deinit(&rig);
    return 0;
}

/* The program as it is started from a shell. */
static int start_program(const char *arguments)
{
    char command[512];
    FILE *pipe;
    size_t size;
    int status;

    snprintf(command, sizeof command, "%s %s 2>&1", RECKON, arguments);
    pipe = popen(command, "r");
    assert_non_null(pipe);
    size = fread(rig.out, 1, sizeof rig.out - 1, pipe);
    rig.out[size] = '\0';
    status = pclose(pipe);
    return status >> 8;
}

static void the_program_explains_itself_and_names_what_is_wrong(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(start_program("--help"), 0);
    assert_non_null(strstr(rig.out, "usage: reckon SUBCOMMAND"));
    assert_int_equal(start_program("member add --help"), 0);
    assert_non_null(strstr(rig.out, "--hours HOURS"));
    assert_int_equal(start_program(""), EXIT_CODE_USAGE);
    assert_non_null(strstr(rig.out, "reckon help --all"));
    assert_null(strstr(rig.out, "member transfer"));
    assert_int_equal(start_program("help --all"), 0);
    assert_non_null(strstr(rig.out, "member transfer"));
    assert_int_equal(start_program("fly"), EXIT_CODE_USAGE);
    assert_non_null(strstr(rig.out, "there is no subcommand \"fly\""));
    assert_int_equal(start_program("help -a"), 0);
    assert_non_null(strstr(rig.out, "member transfer"));
    assert_int_equal(start_program("help histroy"), EXIT_CODE_USAGE);
    assert_non_null(strstr(rig.out, "Did you mean \"reckon history\"?"));
    assert_int_equal(start_program("mirror statsu"), EXIT_CODE_USAGE);
    assert_non_null(strstr(rig.out, "Did you mean \"reckon mirror status\"?"));
    assert_int_equal(start_program("mirror status extra"), EXIT_CODE_USAGE);
    assert_null(strstr(rig.out, "Did you mean"));
    assert_int_equal(start_program("member"), EXIT_CODE_USAGE);
    assert_non_null(strstr(rig.out, "needs a subcommand"));
    assert_int_equal(start_program("token --help"), 0);
    assert_non_null(strstr(rig.out, "usage: reckon token SUBCOMMAND"));
    assert_int_equal(start_program("version"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            the_program_explains_itself_and_names_what_is_wrong, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
