/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/admission_prepare.h"

#include "support/validation_case.h"

static void check(enum builtin builtin, const char *before, const char *given, const char *expected)
{
    AUTO(arena_deinit) struct arena arena;
    struct doc old, object, wanted;
    struct tree tree;

    arena_init(&arena, VALIDATION_CASE_MEMORY);
    tree_init(&tree, &arena);
    old = validation_case_yaml(&arena, before == NULL ? "{}" : before);
    object = validation_case_yaml(&arena, given);
    wanted = validation_case_yaml(&arena, expected);
    assert_true(admission_prepare(
        &tree, builtin_kind(builtin), NULL, before == NULL ? NULL : &old, &object));
    assert_true(doc_is_equal(&object, &wanted));
}

static void a_namespace_keeps_its_finalizers(void **cmocka_state)
{
    (void)cmocka_state;
#define BOTH "{spec: {finalizers: [a.b/c, kubernetes]}}"
    check(KIND_NAMESPACE, NULL, "{spec: {finalizers: [a.b/c]}}", BOTH);
    check(KIND_NAMESPACE, BOTH, "{spec: {}}", BOTH);
}

static void a_pod_that_is_applied_again_keeps_what_admission_gave_it(void **cmocka_state)
{
    (void)cmocka_state;
#define TOLERATION(key)                                                                            \
    "{key: node.kubernetes.io/" key ", operator: Exists, effect: NoExecute, tolerationSeconds: "   \
    "300}"
#define ADMITTED                                                                                   \
    "{spec: {priority: 5, tolerations: [{key: a}, " TOLERATION("not-ready") ", " TOLERATION(       \
        "unreachable") "]}}"
    check(KIND_POD, ADMITTED, "{spec: {tolerations: [{key: a}]}}", ADMITTED);
}

static void a_stored_claim_keeps_its_one_source_field(void **cmocka_state)
{
#define ODD "{spec: {dataSource: {kind: Odd, name: a}}}"
    (void)cmocka_state;
    check(KIND_PERSISTENT_VOLUME_CLAIM, ODD, ODD, ODD);
    check(KIND_PERSISTENT_VOLUME_CLAIM, NULL, ODD, "{spec: {}}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_namespace_keeps_its_finalizers),
        cmocka_unit_test(a_pod_that_is_applied_again_keeps_what_admission_gave_it),
        cmocka_unit_test(a_stored_claim_keeps_its_one_source_field),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
