/* SPDX-License-Identifier: Apache-2.0 */
#include "support/plan_script.h"
#include "unit/unit.h"

TEST_WITH(a_changed_object_is_reverted_unless_the_same_fields_changed_again, NULL, script_teardown)
{
    script_given(
        "--exact; name cm/a; cm/a data: {j: old, k: old}; then; cm/a data: {j: new, k: new}; "
        "after");
    PLAN("", "restore cm/a");
    PLAN("cm/a data.l: later", "restore cm/a");
    PLAN("cm/a data: {a: later, k: later, kk: later}", "refuse cm/a [since: data.k]");
    PLAN("cm/a data: {k: later, kk: later}", "refuse cm/a [!data.kk]");
    PLAN("recreate cm/a", "refuse cm/a [deleted and created again]");
    PLAN("delete cm/a", "keep cm/a [was deleted since]");
    PLAN("terminate cm/a", "keep cm/a [was deleted since]");
    PLAN("redact cm/a; then; cm/a data.k: later; after", "refuse cm/a [redacted]");
}

TEST_WITH(a_conflict_names_fields_inside_the_changed_one, NULL, script_teardown)
{
    script_given("--exact; crd/widgets; widget/w spec.a: 1; then");
    PLAN("widget/w spec.a: {b: 1}; after; widget/w spec.a.b: 2",
        "refuse widget/w [since: spec.a.b]");
    PLAN("widget/w spec.a: [{b: 1}]; after; widget/w spec.a: [{b: 2}]",
        "refuse widget/w [since: spec.a]");
    PLAN("widget/w spec.a: {b.c/d: 1}; after; widget/w spec.a: {b.c/d: 2}",
        "refuse widget/w [since: spec.a]");
}

TEST_WITH(a_deletion_is_reverted_only_if_the_object_is_gone, NULL, script_teardown)
{
    script_given("--exact; name cm/a; cm/a; then");
    PLAN("delete cm/a; after", "undelete cm/a");
    PLAN("terminate cm/a; after", "refuse cm/a [cannot be cancelled]");
    PLAN("delete cm/a; after; cm/a", "keep cm/a [created again]");
}

TEST_WITH(routine_additions_do_not_protect_a_new_object, NULL, script_teardown)
{
    script_given("--exact; crd/widgets; then; widget/w spec: {a: 1, caBundle: ''}, b.c: 1; after");
    PLAN("widget/w metadata.labels.k: new", "delete widget/w");
    PLAN("widget/w b.caBundle: new", "delete widget/w");
    PLAN("widget/w spec.caBundle: new", "refuse widget/w [spec.caBundle]");
    PLAN("widget/w spec.b: new", "refuse widget/w [spec.b]");
    PLAN("widget/w metadata.labels.k: a; after; widget/w metadata.labels.k: b", "refuse widget/w");
}

TEST_WITH(autoscaling_is_no_conflict, NULL, script_teardown)
{
    script_given("--exact; name deploy/d; then; deploy/d; after; deploy/d spec.replicas: 5");
    PLAN("", "refuse deploy/d [spec.replicas]");
    PLAN("hpa/h spec.scaleTargetRef: {kind: Deployment, name: d}", "delete deploy/d");
    PLAN("manages keda/scale deploy/d spec.replicas", "delete deploy/d");
    PLAN("manages keda deploy/d spec.replicas", "refuse deploy/d");
}

TEST_WITH(a_new_namespace_stays_if_it_holds_objects_of_others, NULL, script_teardown)
{
    script_given("--exact; name ns/new; crd/widgets; then; ns/new; new:cm/own; after");
    PLAN("new:sa/default; new:lease/l; new:pvc/c; clusterrole/r", "delete ns/new");
    PLAN("new:cm/default", "keep ns/new [holds configmap/default]");
    PLAN("new:sa/other", "keep ns/new [holds serviceaccount/other]");
    PLAN("new:widget/w", "keep ns/new [holds widget/w]");
    PLAN("new:cm/a; terminate new:cm/a", "delete ns/new");
    PLAN("new:cm/a; owns new:cm/own new:cm/a", "delete ns/new");
    PLAN("new:pvc/c spec.volumeName: v; after", "keep ns/new [holds persistentvolumeclaim/c]");
    PLAN("new:pvc/c spec.volumeName: v; --delete-claims", "delete ns/new");
}

static void assert_managers(const char *first, const char *second)
{
    const struct doc *managers = &script_step("cm/a")->managers;

    assert_int_equal(managers->count, second != NULL ? 2 : 1);
    assert_non_null(doc_lookup(managers, first));
    assert_true(second == NULL || doc_lookup(managers, second) != NULL);
}

TEST_WITH(only_the_field_managers_of_the_change_are_reverted, NULL, script_teardown)
{
    script_given("--exact; name cm/a; cm/a; manages one cm/a a; manages two cm/a b; then; "
                 "cm/a data.k: new; manages two cm/a c; after");
    PLAN("", "restore cm/a");
    assert_managers("0.fieldsV1.f:a", "1.fieldsV1.f:b");
    PLAN("manages two cm/a d", "restore cm/a");
    assert_managers("0.fieldsV1.f:a", "1.fieldsV1.f:d");
    PLAN("cm/a metadata.managedFields: null", "restore cm/a");
    assert_managers("0.fieldsV1.f:b", NULL);
}

TEST_WITH(a_conflict_names_only_overlapping_fields, NULL, script_teardown)
{
    script_given("--exact; crd/widgets; widget/w spec: {a: 1, b: 1}; then");
    PLAN("widget/w spec.a: 2; after; widget/w spec: {a: 3, b: 3}", "refuse widget/w [!spec.b]");
    PLAN("widget/w spec.a: null; after; widget/w spec.a.b: 2", "refuse widget/w [since: spec.a.b]");
    PLAN("pod/p spec.volumes: [{name: v}]; then; pod/p spec.volumes: [{name: w}]; after; "
         "pod/p spec.volumes: [{name: w, emptyDir: {medium: Memory}}]",
        "refuse pod/p [since: spec.volumes]");
}

TEST_WITH(an_object_that_was_created_after_the_change_is_not_deleted, NULL, script_teardown)
{
    PLAN("--exact; then; after; cm/a; name cm/a", "");
}
