/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/cluster/issue_paths.h"

#include "support/validation_case.h"

static void only_the_listed_errors_get_another_path(void **cmocka_state)
{
    (void)cmocka_state;
    validation_case(
        KIND_POD, "spec: {os: {name: a}, containers: [{name: c, image: i}]}", "spec.os ");
    validation_case(KIND_POD, "spec: {os: {}, containers: [{name: c, image: i}]}", "spec.os.name ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_listed_errors_get_another_path),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
