/* SPDX-License-Identifier: Apache-2.0 */
#include "support/validation_case.h"

#define POD(spec, container) "spec: {" spec "containers: [{name: c, image: i, " container "}]}"

static void a_variable_has_one_valid_source(void **cmocka_state)
{
    (void)cmocka_state;
    validation_case(KIND_POD, POD("", "envFrom: [{prefix: A}]"), "spec.containers[0].envFrom ");
    validation_case(
        KIND_POD, POD("", "env: [{name: A, valueFrom: {fieldRef: {fieldPath: spec.host}}}]"), "");
    validation_case(KIND_POD,
        POD("", "env: [{name: A, valueFrom: {fieldRef: {fieldPath: metadata.labels}}}]"),
        "spec.containers[0].env[0].valueFrom.fieldRef.fieldPath ");
}

static void a_pod_that_never_restarts_does_not_restart_for_a_resize(void **cmocka_state)
{
    (void)cmocka_state;
    validation_case(KIND_POD,
        POD("restartPolicy: Never, ",
            "resizePolicy: [{resourceName: cpu, restartPolicy: RestartContainer}]"),
        "spec.containers[0].resizePolicy ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_variable_has_one_valid_source),
        cmocka_unit_test(a_pod_that_never_restarts_does_not_restart_for_a_resize),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
