/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "schema/cell.h"
#include "support/shown.h"

static void a_claim_shows_its_state(void **cmocka_state)
{
    (void)cmocka_state;
    shown_assert(cell_resource_claim_state, "{}", "pending");
    shown_assert(cell_resource_claim_state, "{\"status\":{\"allocation\":{},\"reservedFor\":[{}]}}",
        "allocated,reserved");
    shown_assert(cell_resource_claim_state,
        "{\"metadata\":{\"deletionTimestamp\":\"t\"},\"status\":{\"allocation\":{}}}",
        "deleted,allocated");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_claim_shows_its_state),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
