/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "support/complaints.h"

static void a_level_needs_usable_queues(void **cmocka_state)
{
    (void)cmocka_state;
    complaints_assert("prioritylevelconfigurations",
        "{\"metadata\":{\"name\":\"a\"},\"spec\":{\"type\":\"Limited\",\"limited\":{"
        "\"limitResponse\":{\"type\":\"Queue\",\"queuing\":{}}}}}",
        NULL, (const char *const[]){NULL});
    complaints_assert("prioritylevelconfigurations",
        "{\"metadata\":{\"name\":\"a\"},\"spec\":{\"type\":\"Limited\",\"limited\":{"
        "\"limitResponse\":{\"type\":\"Queue\",\"queuing\":{\"queues\":1000,\"handSize\":7}}}}}",
        NULL,
        (const char *const[]){
            "spec.limited.limitResponse.queuing.handSize: Invalid value: 7: required entropy bits "
            "of deckSize 1000 and handSize 7 should not be greater than 60",
            NULL});
    complaints_assert("prioritylevelconfigurations",
        "{\"metadata\":{\"name\":\"a\"},\"spec\":{\"type\":\"Exempt\"}}", NULL,
        (const char *const[]){"spec.type: Invalid value: \"Exempt\": must be 'Exempt' if and only "
                              "if `name` is 'exempt'",
            NULL});
}

static void a_schema_needs_complete_rules(void **cmocka_state)
{
    (void)cmocka_state;
    complaints_assert("flowschemas",
        "{\"metadata\":{\"name\":\"a\"},\"spec\":{\"priorityLevelConfiguration\":{\"name\":\"b\"},"
        "\"rules\":[{\"subjects\":[{\"kind\":\"User\"}],\"nonResourceRules\":[{\"verbs\":[\"get\"],"
        "\"nonResourceURLs\":[\"/a/*\",\"/a*\"]}]}]}}",
        NULL,
        (const char *const[]){"spec.rules[0].subjects[0].user: Required value: user is required "
                              "when subject kind is 'User'",
            "spec.rules[0].nonResourceRules[0].nonResourceURLs[1]: Invalid value: \"/a*\": "
            "wildcard can only do suffix matching",
            NULL});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_level_needs_usable_queues),
        cmocka_unit_test(a_schema_needs_complete_rules),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
