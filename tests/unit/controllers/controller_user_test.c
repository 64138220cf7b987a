/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "controllers/controller_user.h"
#include "unit/unit.h"

TEST(controllers_have_the_users_of_kubernetes)
{
    struct controller_user user;
    struct admission_caller caller = controller_user_init(&user, "job-controller");

    assert_true(text_is(caller.user, "system:serviceaccount:kube-system:job-controller"));
    assert_true(text_is(caller.groups[1], "system:serviceaccounts:kube-system"));
    caller = controller_user_init(&user, "default-scheduler");
    assert_true(text_is(caller.user, "system:kube-scheduler"));
    assert_int_equal(caller.groups_count, 1);
    assert_int_equal(controller_user_init(&user, "crd-controller").user.size, 0);
    caller = controller_user_init(&user, "daemonset-controller");
    assert_true(text_is(caller.user, "system:serviceaccount:kube-system:daemon-set-controller"));
    assert_int_equal(caller.groups_count, 3);
    caller = controller_user_init(&user, "available-controller");
    assert_true(text_is(caller.groups[1], "system:masters"));
    caller = controller_user_init(&user, "removed-controller");
    assert_true(text_is(caller.user, "system:serviceaccount:kube-system:removed-controller"));
}
