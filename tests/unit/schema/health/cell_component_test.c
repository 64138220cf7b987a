/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "schema/cell.h"
#include "support/shown.h"

static void the_condition_is_shown(void **cmocka_state)
{
    (void)cmocka_state;
    shown_assert(cell_component_status, "{\"conditions\":[{\"status\":\"True\"}]}", "Healthy");
    shown_assert(cell_component_status, "{\"conditions\":[{\"status\":\"False\"}]}", "Unhealthy");
    shown_assert(cell_component_error, "{\"conditions\":[{\"error\":\"why\"}]}", "why");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_condition_is_shown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
