/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/device/pod_claims.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "support/yaml_doc.h"

static void the_name_is_in_the_spec_or_the_status(void **cmocka_state)
{
    const struct doc *pod =
        yaml_doc("{status: {resourceClaimStatuses: [{name: a, resourceClaimName: x}, {name: b}]}}");
    struct bytes name;

    (void)cmocka_state;
    assert_int_equal(pod_claims_name(pod, yaml_doc("{name: a}"), &name), POD_CLAIMS_NAMED);
    assert_true(tree_is_word(name, "x"));
    assert_int_equal(pod_claims_name(pod, yaml_doc("{name: b}"), &name), POD_CLAIMS_UNNEEDED);
    assert_int_equal(pod_claims_name(pod, yaml_doc("{name: c}"), &name), POD_CLAIMS_PENDING);
    assert_int_equal(
        pod_claims_name(pod, yaml_doc("{name: c, resourceClaimName: z}"), &name), POD_CLAIMS_NAMED);
}

static void a_pod_is_reserved_once(void **cmocka_state)
{
    struct doc *claim = yaml_doc("{metadata: {ownerReferences: [{uid: u}]}, status: {}}");

    (void)cmocka_state;
    for (int i = 0; i < 2; i++) {
        pod_claims_reserve(yaml_doc_tree(), claim, yaml_doc("{metadata: {name: p, uid: u}}"));
    }
    yaml_doc_assert(tree_at(claim, "status.reservedFor"), "[{resource: pods, name: p, uid: u}]");
    assert_true(pod_claims_is_reserved(claim, bytes_of_string("u")));
    assert_false(pod_claims_is_owned(claim, bytes_of_string("u")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_name_is_in_the_spec_or_the_status),
        cmocka_unit_test(a_pod_is_reserved_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
