/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "support/complaints.h"

#define NAMED "{\"metadata\":{\"name\":\"a\",\"namespace\":\"default\"},"
#define CLAIM(request) NAMED "\"spec\":{\"devices\":{\"requests\":[" request "]}}}"
#define REQUEST(more) "{\"name\":\"r\",\"exactly\":{" more "\"deviceClassName\":\"c\"}}"

static void requests_are_validated(void **cmocka_state)
{
    (void)cmocka_state;
    complaints_assert("resourceclaims", CLAIM(REQUEST("")), NULL, (const char *const[]){NULL});
    complaints_assert("resourceclaims", CLAIM(REQUEST("\"count\":-1,")), NULL,
        (const char *const[]){
            "spec.devices.requests[0].exactly.count: Invalid value: -1: must be greater than zero",
            NULL});
    complaints_assert("resourceclaims", CLAIM(REQUEST("") "," REQUEST("")), NULL,
        (const char *const[]){"spec.devices.requests[1]: Duplicate value: \"r\"", NULL});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_are_validated),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
