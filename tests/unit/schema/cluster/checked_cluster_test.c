/* SPDX-License-Identifier: Apache-2.0 */
#include "support/validation_case.h"

static void a_node_has_no_negative_capacity(void **cmocka_state)
{
    (void)cmocka_state;
    validation_case(
        KIND_NODE, "status: {capacity: {cpu: -1}}", "status.capacity.cpu status.allocatable.cpu ");
}

static void a_condition_has_a_time_and_a_reason(void **cmocka_state)
{
    (void)cmocka_state;
    validation_case(KIND_POD_DISRUPTION_BUDGET,
        "status: {conditions: [{type: A, status: 'True', reason: 'a b'}]}",
        "status.conditions[0].lastTransitionTime status.conditions[0].reason ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_has_no_negative_capacity),
        cmocka_unit_test(a_condition_has_a_time_and_a_reason),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
