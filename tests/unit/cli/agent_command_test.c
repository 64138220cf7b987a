/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "cli/arguments.h"
#include "security/token.h"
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
static void wrong_arguments_are_named(void **cmocka_state)
{
    const struct token token = {.addresses = {"here:1"}, .addresses_count = 1};
    char text[TOKEN_TEXT_MAX + 1];

    (void)cmocka_state;
    assert_int_equal(reckon_rig_run(&rig, "agent", NULL), EXIT_CODE_USAGE);
    assert_non_null(strstr(rig.err, "--data"));
    assert_int_equal(token_encode(&token, text, NULL), ERR_OK);
    assert_int_equal(
        reckon_rig_run(&rig, "agent", "--data", "x", "--join", text, "--token-file", "b", NULL),
        EXIT_CODE_USAGE);
    assert_non_null(strstr(rig.err, "are mutually exclusive"));
}

static void a_file_without_a_token_is_refused(void **cmocka_state)
{
    char dir[128];

    (void)cmocka_state;
    snprintf(dir, sizeof dir, "%s/node", rig.dir);
    assert_int_equal(reckon_rig_run(&rig, "agent", "--data", dir, "--token-file", "/etc/passwd",
                         "--address", "127.0.0.1", NULL),
        EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "reckon agent: not a join token"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(wrong_arguments_are_named, setup, teardown),
        cmocka_unit_test_setup_teardown(a_file_without_a_token_is_refused, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
