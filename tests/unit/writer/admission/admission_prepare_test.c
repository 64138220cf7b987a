/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/admission_prepare.h"

#include "support/validation_case.h"
#include "unit/unit.h"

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
        &tree, NULL, builtin_kind(builtin), NULL, before == NULL ? NULL : &old, &object));
    assert_true(doc_is_equal(&object, &wanted));
}

TEST(a_namespace_keeps_its_finalizers)
{
#define BOTH "{spec: {finalizers: [a.b/c, kubernetes]}}"
    check(KIND_NAMESPACE, NULL, "{spec: {finalizers: [a.b/c]}}", BOTH);
    check(KIND_NAMESPACE, BOTH, "{spec: {}}", BOTH);
}

TEST(a_pod_that_is_applied_again_keeps_what_admission_gave_it)
{
#define TOLERATION(key)                                                                            \
    "{key: node.kubernetes.io/" key ", operator: Exists, effect: NoExecute, tolerationSeconds: "   \
    "300}"
#define ADMITTED                                                                                   \
    "{spec: {priority: 5, tolerations: [{key: a}, " TOLERATION("not-ready") ", " TOLERATION(       \
        "unreachable") "]}}"
    check(KIND_POD, ADMITTED, "{spec: {tolerations: [{key: a}]}}", ADMITTED);
}

TEST(a_stored_claim_keeps_its_one_source_field)
{
#define ODD "{spec: {dataSource: {kind: Odd, name: a}}}"
    check(KIND_PERSISTENT_VOLUME_CLAIM, ODD, ODD, ODD);
    check(KIND_PERSISTENT_VOLUME_CLAIM, NULL, ODD, "{spec: {}}");
}

TEST(an_external_name_has_no_internal_traffic_policy)
{
#define SERVICE(type, policy) "{spec: {type: " type ", internalTrafficPolicy: " policy "}}"
    check(KIND_SERVICE, NULL, SERVICE("ExternalName", "Cluster"), "{spec: {type: ExternalName}}");
    check(KIND_SERVICE, NULL, SERVICE("ExternalName", "Local"), "{spec: {type: ExternalName}}");
    check(KIND_SERVICE, NULL, SERVICE("ExternalName", "Odd"), SERVICE("ExternalName", "Odd"));
    check(KIND_SERVICE, NULL, SERVICE("ClusterIP", "Local"), SERVICE("ClusterIP", "Local"));
}
