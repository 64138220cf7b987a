/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "schema/version_order.h"

static void stable_versions_come_first(void **state)
{
    static const char *const versions[] = {"v10", "v2", "v1", "v11beta2", "v10beta3", "v3beta10",
        "v3beta2", "v12alpha1", "v1alpha1", "foo1", "foo10", "v1beta", "v1x"};
    const size_t count = sizeof versions / sizeof versions[0];

    (void)state;
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < count; k++) {
            int order =
                version_order_compare(bytes_of_string(versions[i]), bytes_of_string(versions[k]));

            assert_int_equal(order < 0, i < k);
            assert_int_equal(order > 0, i > k);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(stable_versions_come_first),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
