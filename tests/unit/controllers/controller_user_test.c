/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/text.h"
#include "controllers/controller_user.h"

static void controllers_have_the_users_of_kubernetes(void **state)
{
    struct controller_user user;
    struct admission_caller caller = controller_user_init(&user, "job-controller");

    (void)state;
    assert_true(text_is(caller.user, "system:serviceaccount:kube-system:job-controller"));
    assert_true(text_is(caller.groups[1], "system:serviceaccounts:kube-system"));
    caller = controller_user_init(&user, "default-scheduler");
    assert_true(text_is(caller.user, "system:kube-scheduler"));
    assert_int_equal(caller.groups_count, 1);
    assert_int_equal(controller_user_init(&user, "crd-controller").user.size, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(controllers_have_the_users_of_kubernetes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
