/* SPDX-License-Identifier: Apache-2.0 */
#include "support/validation_case.h"

#define POD(spec, container) "spec: {" spec "containers: [{name: c, image: i, " container "}]}"

static void an_unmasked_proc_needs_a_user_namespace(void **cmocka_state)
{
    (void)cmocka_state;
    validation_case(KIND_POD, POD("", "securityContext: {procMount: Unmasked}"),
        "spec.containers[0].securityContext.procMount ");
    validation_case(
        KIND_POD, POD("hostUsers: false, ", "securityContext: {procMount: Unmasked}"), "");
}

static void a_user_namespace_excludes_the_host_network(void **cmocka_state)
{
    (void)cmocka_state;
    validation_case(
        KIND_POD, POD("hostUsers: false, hostNetwork: true, ", ""), "spec.hostNetwork ");
}

static void a_local_profile_is_below_the_profile_directory(void **cmocka_state)
{
    (void)cmocka_state;
    validation_case(KIND_POD,
        POD("securityContext: {seccompProfile: {type: Localhost, localhostProfile: ../a}}, ", ""),
        "spec.securityContext.seccompProfile.localhostProfile ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_unmasked_proc_needs_a_user_namespace),
        cmocka_unit_test(a_user_namespace_excludes_the_host_network),
        cmocka_unit_test(a_local_profile_is_below_the_profile_directory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
