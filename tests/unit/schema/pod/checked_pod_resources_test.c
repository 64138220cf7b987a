/* SPDX-License-Identifier: Apache-2.0 */
#include "support/validation_case.h"

#define POD(spec, container) "spec: {" spec "containers: [{name: c, image: i, " container "}]}"

static void an_extended_resource_is_not_overcommitted(void **cmocka_state)
{
    (void)cmocka_state;
    validation_case(KIND_POD, POD("", "resources: {limits: {a.b/c: 2}}"), "");
    validation_case(KIND_POD, POD("", "resources: {limits: {a.b/c: 2}, requests: {a.b/c: 1}}"),
        "spec.containers[0].resources.requests ");
}

static void a_pod_requests_at_least_what_its_containers_do(void **cmocka_state)
{
    (void)cmocka_state;
    validation_case(KIND_POD,
        POD("resources: {requests: {cpu: 1}}, ", "resources: {requests: {cpu: 2}}"),
        "spec.resources.requests[cpu] ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_extended_resource_is_not_overcommitted),
        cmocka_unit_test(a_pod_requests_at_least_what_its_containers_do),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
