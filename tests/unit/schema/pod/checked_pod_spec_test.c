/* SPDX-License-Identifier: Apache-2.0 */
#include "support/validation_case.h"

#define POD(spec, container) "spec: {" spec "containers: [{name: c, image: i, " container "}]}"

static void a_gated_pod_has_no_node(void **cmocka_state)
{
    (void)cmocka_state;
    validation_case(
        KIND_POD, POD("nodeName: m, schedulingGates: [{name: g}], ", ""), "spec.nodeName ");
}

static void a_pod_has_one_address_of_each_family(void **cmocka_state)
{
    (void)cmocka_state;
    validation_case(
        KIND_POD, POD("", "") ", status: {podIPs: [{ip: 192.0.2.1}, {ip: '2001:db8::1'}]}", "");
    validation_case(KIND_POD, POD("", "") ", status: {podIPs: [{ip: 192.0.2.1}, {ip: 192.0.2.2}]}",
        "status.podIPs ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_gated_pod_has_no_node),
        cmocka_unit_test(a_pod_has_one_address_of_each_family),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
