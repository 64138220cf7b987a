/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "schema/cell.h"
#include "support/shown.h"

static void missing_values_are_shown_as_kubectl_users_know_them(void **cmocka_state)
{
    (void)cmocka_state;
    shown_assert(cell_flow_distinguisher, "{}", "<none>");
    shown_assert(cell_flow_dangling, "{}", "?");
    shown_assert(cell_flow_dangling,
        "{\"status\":{\"conditions\":[{\"type\":\"Dangling\",\"status\":\"True\"}]}}", "True");
    shown_assert(cell_level_queues, "{}", "<none>");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(missing_values_are_shown_as_kubectl_users_know_them),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
