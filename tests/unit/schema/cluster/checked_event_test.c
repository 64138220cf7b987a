/* SPDX-License-Identifier: Apache-2.0 */
#include "support/validation_case.h"

static void an_event_is_in_the_namespace_of_its_object(void **cmocka_state)
{
    (void)cmocka_state;
    validation_case(KIND_EVENT, "involvedObject: {namespace: b}", "");
    validation_case(KIND_EVENT, "involvedObject: {namespace: c}", "involvedObject.namespace ");
}

static void an_event_with_a_time_says_who_did_what(void **cmocka_state)
{
    (void)cmocka_state;
    validation_case(KIND_EVENT,
        "involvedObject: {namespace: b}, eventTime: '2020-01-01T00:00:00.000000Z', "
        "reportingComponent: a",
        "reportingInstance action reason ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_event_is_in_the_namespace_of_its_object),
        cmocka_unit_test(an_event_with_a_time_says_who_did_what),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
