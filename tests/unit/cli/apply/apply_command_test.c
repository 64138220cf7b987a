/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "support/kubectl_paper.h"
#include "support/reckon_rig.h"

static struct reckon_rig rig;
static struct kubectl_paper paper;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_init(&rig, RECKON);
    kubectl_paper_init(&paper);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    kubectl_paper_deinit(&paper);
    reckon_rig_deinit(&rig);
    return 0;
}

static void contradicting_flags_are_usage_errors(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(reckon_rig_run(&rig, "apply", NULL), 2);
    assert_int_equal(reckon_rig_run(&rig, "apply", "-f", "a", "-k", "b", NULL), 2);
    assert_int_equal(reckon_rig_run(&rig, "apply", "-f", "a", "--timeout", "5m", NULL), 2);
    assert_int_equal(reckon_rig_run(&rig, "apply", "-f", "a", "--confirm-within", "5", NULL), 2);
    assert_int_equal(reckon_rig_run(&rig, "apply", "-f", "a", "--confirm-within", "25h", NULL), 2);
}

static void an_empty_input_is_an_error(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(reckon_rig_run(&rig, "apply", "-f", "/dev/null", NULL), 1);
}

static void confirm_sends_the_id(void **cmocka_state)
{
    (void)cmocka_state;
    kubectl_paper_answer(&paper, "{}", 0);
    assert_int_equal(reckon_rig_run(&rig, "confirm", "apply-x7k2p", NULL), 0);
    assert_string_equal(kubectl_paper_request(&paper), "{\"name\":\"apply-x7k2p\"}");
    assert_non_null(strstr(rig.out, "apply-x7k2p is confirmed"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(contradicting_flags_are_usage_errors, setup, teardown),
        cmocka_unit_test_setup_teardown(an_empty_input_is_an_error, setup, teardown),
        cmocka_unit_test_setup_teardown(confirm_sends_the_id, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
