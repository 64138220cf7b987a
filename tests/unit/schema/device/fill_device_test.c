/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "schema/fill.h"
#include "support/yaml_doc.h"

static void a_request_is_for_one_device_unless_it_is_for_all(void **cmocka_state)
{
    struct doc *one = yaml_doc("{}"), *all = yaml_doc("{allocationMode: All}");

    (void)cmocka_state;
    fill_device_request(yaml_doc_tree(), one);
    fill_device_request(yaml_doc_tree(), all);
    yaml_doc_assert(one, "{count: 1}");
    yaml_doc_assert(all, "{allocationMode: All}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_is_for_one_device_unless_it_is_for_all),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
