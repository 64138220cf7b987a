/* SPDX-License-Identifier: Apache-2.0 */
#include "support/plan_script.h"
#include "unit/unit.h"

TEST_WITH(a_custom_resource_needs_its_crd, NULL, script_teardown)
{
    script_given("crd/widgets; widget/w; then; delete widget/w");
    PLAN("", "undelete widget/w");
    PLAN("delete crd/widgets", "undelete crd/widgets, undelete widget/w");
    PLAN("delete crd/widgets; name widget/w", "refuse widget/w [its CRD was deleted]");
    PLAN("delete crd/widgets; name ns/default", "keep widget/w [its CRD was deleted]");
    PLAN("terminate crd/widgets; name widget/w", "refuse widget/w [its CRD was deleted]");
    PLAN("terminate crd/widgets; widget/new; name widget/new", "delete widget/new");
    PLAN("terminate crd/widgets", "undelete crd/widgets, undelete widget/w");
    assert_true(script_step("crd/widgets")->cancels_deletion);
    PLAN("crd/widgets spec.scope: Cluster; name widget/w", "refuse widget/w [another scope]");
    PLAN("widget/w; terminate crd/widgets; then; delete widget/w crd/widgets",
        "keep widget/w [its CRD was deleted]");
}

TEST_WITH(a_crd_returns_with_all_objects_that_have_a_namespace, NULL, script_teardown)
{
    script_given(
        "crd/widgets; ns/shop; shop:cm/a; shop:widget/w; controls shop:cm/a shop:widget/w; then");
    PLAN("delete shop:widget/w crd/widgets", "undelete crd/widgets, undelete shop:widget/w");
    PLAN("delete shop:widget/w", "keep shop:widget/w [manages it]");
    PLAN("delete shop:widget/w crd/widgets ns/shop; name crd/widgets",
        "undelete crd/widgets, keep shop:widget/w [its namespace was deleted]");
    PLAN("delete shop:widget/w ns/shop; name shop:widget/w", "undelete shop:widget/w");
    PLAN("terminate shop:widget/w crd/widgets ns/shop; name crd/widgets",
        "undelete crd/widgets, undelete shop:widget/w");
    script_given("crd/widgets spec.scope: Cluster; :widget/w; then");
    PLAN("delete :widget/w crd/widgets; name crd/widgets",
        "undelete crd/widgets, undelete :widget/w");
}

TEST_WITH(the_deletion_of_a_custom_resource_can_be_canceled, NULL, script_teardown)
{
    script_given("crd/widgets; widget/w; cm/a; then");
    PLAN("terminate widget/w cm/a", "undelete widget/w, refuse cm/a");
    PLAN("recreate widget/w; terminate widget/w", "refuse widget/w");
    PLAN("widget/v; controls widget/w widget/v cm/a; then; terminate widget/w widget/v; "
         "delete cm/a; name widget/w",
        "undelete widget/w, undelete widget/v, undelete cm/a");
    assert_true(script_step("widget/v")->cancels_deletion);
}

TEST_WITH(dependents_follow_a_recreated_custom_resource, NULL, script_teardown)
{
    script_given(
        "as cluster; crd/widgets; widget/w; cm/a; pod/p; controls widget/w cm/a pod/p; then");
    PLAN("delete cm/a", "");
    PLAN("delete widget/w cm/a pod/p", "undelete widget/w, undelete cm/a");
    PLAN("delete widget/w; cm/new", "undelete widget/w, undelete cm/a, delete cm/new");
    PLAN("delete widget/w; recreate cm/a", "undelete widget/w");
    PLAN("delete widget/w; terminate cm/a", "undelete widget/w");
    PLAN("redact cm/a; then; delete widget/w cm/a", "undelete widget/w");
    script_given(
        "as cluster; crd/widgets; widget/w; cm/a; owns widget/w cm/a; then; cm/a data.k: new; "
        "delete widget/w");
    PLAN("", "undelete widget/w, restore cm/a");
    PLAN("name widget/w", "undelete widget/w, undelete cm/a");
}

#define SCHEMA                                                                                     \
    "served: true, schema: {openAPIV3Schema: {type: object, "                                      \
    "x-kubernetes-preserve-unknown-fields: true}}"
#define ADD_V2                                                                                     \
    "crd/widgets status.storedVersions: [v1, v2], spec.versions: [{name: v1, "                     \
    "storage: false, " SCHEMA "}, {name: v2, storage: true, " SCHEMA "}]"
#define WEBHOOK                                                                                    \
    "crd/widgets spec.conversion: {strategy: Webhook, "                                            \
    "webhook: {conversionReviewVersions: [v1], "                                                   \
    "clientConfig: {service: {namespace: default, name: s}}}}"
#define AS_V2 "widget/w metadata.storedVersion: v2"

TEST_WITH(versions_that_need_a_conversion_webhook_are_not_mixed, NULL, script_teardown)
{
    script_given(ADD_V2 "; " WEBHOOK "; widget/w status.k: old; then");
    PLAN("widget/w spec.size: 2", "restore widget/w");
    PLAN(AS_V2 ", spec.size: 2", "keep widget/w [another version]");
    PLAN("widget/w status.k: new; delete widget/w", "undelete widget/w []");
    WANTS("widget/w", "status.k: new");
    PLAN(AS_V2 "; delete widget/w", "undelete widget/w [cannot be read]");
    WANTS("widget/w", "status: null");
    script_given(ADD_V2 "; " WEBHOOK
                        "; cm/a; widget/w spec.size: 1; controls cm/a widget/w; then; as cluster; "
                        "--replace --recreate; widget/w spec.size: 2; replace cm/a");
    PLAN("delete widget/w", "undelete cm/a, undelete widget/w");
    WANTS("widget/w", "spec.size: 2");
    PLAN(AS_V2 "; delete widget/w", "undelete cm/a, undelete widget/w");
    WANTS("widget/w", "spec.size: 1");
}

TEST_WITH(objects_are_rewritten_when_their_stored_version_goes_away, NULL, script_teardown)
{
    script_given("crd/widgets; widget/w; then; " ADD_V2);
    PLAN("", "restore crd/widgets");
    assert_int_equal(
        doc_lookup(&script_step("crd/widgets")->old, "status.storedVersions")->count, 1);
    PLAN(AS_V2 "; ns/new",
        "delete ns/new, restore crd/widgets, restore widget/w [stored as v1 again]");
    PLAN(AS_V2 ", spec.size: 2", "restore crd/widgets, restore widget/w []");
    assert_true(script_step("widget/w")->rewrites);
    PLAN(AS_V2 "; name crd/widgets", "refuse crd/widgets [name them too]");
    PLAN(AS_V2 "; " WEBHOOK, "refuse crd/widgets [write them again first]");
    PLAN("ns/new; new:" AS_V2, "delete ns/new, restore crd/widgets");
    PLAN(AS_V2 "; ns/default metadata.labels.k: new",
        "restore ns/default, restore crd/widgets, restore widget/w");
    PLAN("terminate crd/widgets; delete widget/w; name crd/widgets widget/w",
        "undelete crd/widgets, undelete widget/w");
    assert_string_equal(script_step("widget/w")->kind->version, "v1");
}

#define FINALIZED "widget/w metadata.finalizers: [a/b]"
#define RULES "rules: [{apiGroups: [example.com], resources: ['*'], verbs: ['*']}]"

TEST_WITH(finalizers_run_before_their_operator_is_deleted_with_its_crd, NULL, script_teardown)
{
    script_given("then; crd/widgets; " FINALIZED);
    PLAN("", "delete crd/widgets, delete widget/w []");
    PLAN("deploy/d", "delete crd/widgets, delete deploy/d, delete widget/w [needs an operator]");
    assert_true(script_step("widget/w")->needs_operator);
    PLAN("deploy/d; name crd/widgets deploy/d",
        "delete crd/widgets, delete deploy/d, delete widget/w [needs an operator]");
    PLAN("deploy/d; widget/w metadata.finalizers: []",
        "delete crd/widgets, delete deploy/d, delete widget/w []");
    PLAN("deploy/d; --fork", "delete crd/widgets, delete deploy/d, delete widget/w []");
    PLAN("deploy/d; after; --exact", "delete crd/widgets, delete deploy/d, delete widget/w []");
}

TEST_WITH(finalizers_run_before_their_operator_is_deleted_with_its_role, NULL, script_teardown)
{
    script_given(
        "crd/widgets; role/old " RULES "; widget/old metadata.finalizers: [a/b]; then; pod/p");
    PLAN(FINALIZED "; role/r " RULES,
        "delete pod/p, delete role/r, delete widget/w [needs an operator]");
    PLAN(FINALIZED "; clusterrole/r " RULES,
        "delete pod/p, delete clusterrole/r, delete widget/w [needs an operator]");
    PLAN(FINALIZED "; role/old metadata.labels.k: new",
        "delete pod/p, restore role/old, delete widget/w []");
    PLAN(FINALIZED "; role/r " RULES "; terminate widget/w",
        "delete pod/p, delete role/r, refuse widget/w [when the object is gone]");
    PLAN(FINALIZED "; role/r " RULES "; terminate widget/w; name pod/p role/r",
        "delete pod/p, delete role/r");
    PLAN(FINALIZED "; role/r " RULES "; controls pod/p widget/w",
        "delete pod/p, delete role/r, keep widget/w");
    PLAN("ns/new; new:" FINALIZED "; role/r " RULES,
        "delete pod/p, delete role/r, delete ns/new, delete new:widget/w [needs an operator]");
    PLAN("widget/old spec.size: 2; role/r " RULES,
        "delete pod/p, delete role/r, restore widget/old []");
}

TEST_WITH(a_crd_that_is_newer_than_the_target_does_not_return, NULL, script_teardown)
{
    PLAN("widget/w; then; crd/widgets; terminate crd/widgets; delete widget/w",
        "keep widget/w [its CRD was deleted]");
}

TEST_WITH(a_dependent_keeps_an_owner_that_was_already_terminating, NULL, script_teardown)
{
    PLAN("crd/widgets; widget/w; cm/a; owns widget/w cm/a; terminate widget/w; then; delete cm/a",
        "undelete cm/a");
    WANTS("cm/a", "metadata.ownerReferences.0.name: w");
}

TEST_WITH(indirect_dependents_follow_a_recreated_custom_resource, NULL, script_teardown)
{
    script_given(
        "as cluster; crd/widgets; widget/top; widget/mid; widget/low; cm/a; pvc/c; "
        "controls widget/top widget/mid; controls widget/mid widget/low; "
        "controls widget/low cm/a pvc/c; then; delete widget/top widget/mid widget/low cm/a");
    PLAN("terminate pvc/c; name widget/top",
        "undelete widget/top, undelete widget/mid, "
        "undelete widget/low, undelete cm/a, undelete pvc/c [canceled]");
}

TEST_WITH(an_owner_returns_only_with_its_crd, NULL, script_teardown)
{
    script_given(
        "crd/widgets; widget/w; cm/a; owns widget/w cm/a; then; delete cm/a widget/w crd/widgets");
    PLAN("name ns/default", "keep widget/w, undelete cm/a, keep cm/a [owner stays deleted]");
    WANTS("cm/a", "metadata.ownerReferences: null");
    PLAN("name crd/widgets", "undelete crd/widgets, undelete widget/w, undelete cm/a");
    WANTS("cm/a", "metadata.ownerReferences.0.name: w");
}

TEST_WITH(an_owner_of_an_unknown_kind_is_not_taken_for_a_replaced_one, NULL, script_teardown)
{
    PLAN("gadget/g; cm/a; owns gadget/g cm/a; delete gadget/g; then; delete cm/a; --replace",
        "undelete cm/a []");
}

TEST_WITH(cluster_scoped_custom_resources_are_reviewed_too, NULL, script_teardown)
{
    PLAN("crd/widgets spec.scope: Cluster; :widget/w; then; " ADD_V2 "; :" AS_V2,
        "restore crd/widgets, restore :widget/w [stored as v1 again]");
    PLAN("crd/widgets spec.scope: Cluster; :" FINALIZED "; then; pod/p; role/r " RULES,
        "delete pod/p, delete role/r");
}

TEST_WITH(custom_resources_are_ordered_by_resource_after_built_in_kinds, NULL, script_teardown)
{
    PLAN("crd/widgets; crd/gadgets; then; widget/a; gadget/a; gadget/b; role/r; "
         "name widget/a gadget/b role/r gadget/a",
        "delete widget/a, delete gadget/a, delete gadget/b, delete role/r");
    assert_true(script_step("role/r") < script_step("gadget/a"));
    assert_true(script_step("gadget/a") < script_step("gadget/b"));
    assert_true(script_step("gadget/b") < script_step("widget/a"));
}

TEST_WITH(a_role_is_reviewed_wherever_it_is_in_the_plan, NULL, script_teardown)
{
    script_given("crd/widgets; then; pod/p; " FINALIZED "; name pod/p widget/w");
    PLAN("role/r " RULES "; name role/r",
        "delete pod/p, delete role/r, delete widget/w [needs an operator]");
    PLAN("role/r; widget/w " RULES "; name role/r",
        "delete pod/p, delete role/r, delete widget/w []");
}

TEST_WITH(a_canceled_deletion_of_a_crd_restores_its_storage_version, NULL, script_teardown)
{
    PLAN("crd/widgets; widget/w; then; " ADD_V2
         "; terminate crd/widgets; delete widget/w; widget/new; "
         "name crd/widgets widget/new",
        "undelete crd/widgets, undelete widget/w, delete widget/new");
    assert_string_equal(script_step("widget/new")->kind->version, "v1");
}
