/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/scope/rollback_owner.h"
#include "state/object_doc.h"
#include "support/plan_script.h"
#include "unit/unit.h"

static bool covers(const char *object)
{
    const struct object_key key = script_key(object);

    return rollback_scope_covers(script.scopes, &key);
}

TEST_WITH(a_scope_covers_only_what_it_names, NULL, script_teardown)
{
    script_run("then; name ns/shop cm/a");
    assert_true(covers("ns/shop") && covers("shop:secret/s") && covers("cm/a"));
    assert_false(covers("ns/other") || covers("node/shop"));
    assert_false(covers("other:cm/a") || covers("secret/a") || covers("cm/b"));
    assert_false(rollback_scope_covers(script.scopes,
        (const struct object_key[]){object_key_of("example.com", "configmaps", "default", "a")}));
}

TEST_WITH(a_namespace_includes_its_contents, NULL, script_teardown)
{
    script_given(
        "ns/shop; shop:cm/a; cm/a; clusterrole/r; then; delete shop:cm/a cm/a clusterrole/r");
    PLAN("name ns/shop", "undelete shop:cm/a");
    PLAN("name ns/shop; --fork", "");
    PLAN("--no-contents; name ns/shop", "");
    PLAN("after; --no-contents; name ns/shop", "");
    PLAN("after; name ns/shop; --exact", "");
    PLAN("delete ns/shop; after; ns/shop; --no-contents; name ns/shop", "undelete shop:cm/a");
    PLAN("terminate ns/shop; after; recreate ns/shop; --no-contents; name ns/shop",
        "undelete shop:cm/a");
    PLAN("terminate ns/shop; name ns/shop", "refuse ns/shop");
    PLAN("cm/shop; name cm/shop", "delete cm/shop");
}

TEST_WITH(each_recreated_namespace_and_crd_gets_its_objects, NULL, script_teardown)
{
    PLAN("ns/a; ns/b; a:cm/x; b:cm/x; then; delete ns/a ns/b a:cm/x b:cm/x; name ns/a ns/b",
        "undelete ns/a, undelete ns/b, undelete a:cm/x, undelete b:cm/x");
    PLAN("crd/widgets; crd/gadgets; widget/w; gadget/g; then; "
         "delete crd/widgets crd/gadgets widget/w gadget/g; name crd/widgets crd/gadgets",
        "undelete crd/widgets, undelete crd/gadgets, undelete widget/w, undelete gadget/g");
}

static enum err result_of(const char *commands)
{
    script_run(commands);
    return script_plan();
}

TEST_WITH(
    an_unknown_name_is_accepted_only_if_an_earlier_entry_may_have_deleted_it, NULL, script_teardown)
{
    script_given("cm/a; then");
    assert_int_equal(result_of("name cm/a cm/b"), ERR_NOT_FOUND);
    assert_int_equal(result_of("name cm/a cm/b; --no-history"), ERR_NOT_FOUND);
    assert_int_equal(result_of("name cm/b; --split"), ERR_NOT_FOUND);
    PLAN("delete cm/a; name cm/a cm/b; --split", "undelete cm/a");
    PLAN("cm/b; replace cm/b; name cm/a cm/b", "");
    script_run("name cm/a cm/b");
    assert_int_equal(
        rollback_plan(&script.plan, &script.source, script.scopes, &script.options), ERR_OK);
    assert_true(rollback_history_is_pending(&script.history));
}

TEST_WITH(a_named_object_gets_only_the_dependents_that_it_needs, NULL, script_teardown)
{
    script_given("crd/widgets; widget/w; cm/a; controls widget/w cm/a; then");
    PLAN("delete widget/w cm/a crd/widgets; name widget/w crd/widgets",
        "undelete crd/widgets, undelete widget/w, undelete cm/a");
    PLAN("delete widget/w cm/a; name widget/w", "undelete widget/w, undelete cm/a");
    assert_ptr_equal(script_step("cm/a"), script.plan.steps);
    PLAN("ns/default metadata.labels.k: new; after; cm/later; name ns/default",
        "restore ns/default");
    PLAN("crd/gadgets; gadget/g; widget/w spec: {group: example.com, names: {plural: gadgets}}; "
         "then; delete widget/w gadget/g; name widget/w",
        "undelete widget/w, undelete cm/a");
}

static enum err open_object(void *data, const struct schema_kind *kind, const struct object *object,
    struct arena *arena, struct doc *out_doc)
{
    (void)data;
    return object_doc_of(object, kind, 0, arena, out_doc);
}

TEST_WITH(an_admitted_change_is_a_deletion_if_it_starts_one, NULL, script_teardown)
{
    script_run(
        "cm/a; cm/b; cm/c; cm/d; terminate cm/c; now; cm/a; terminate cm/b; cm/c; delete cm/d; "
        "cm/e; then; name cm/a cm/b cm/c cm/d cm/e");
    script.source.open = open_object;
    script_expect(__LINE__, rollback_plan_describe(&script.plan, &script.source, script.scopes),
        "restore cm/a, delete cm/b, restore cm/c, delete cm/d, undelete cm/e");
    assert_true(rollback_has_verb(&script.plan, ROLLBACK_UNDELETE));
    assert_false(rollback_has_verb(&script.plan, ROLLBACK_REFUSE));
}

TEST_WITH(references_to_owners_that_get_a_new_uid_are_removed, NULL, script_teardown)
{
    PLAN("pod/p; sa/s; cm/a; owns pod/p cm/a; owns sa/s cm/a; then; as cluster; "
         "delete pod/p sa/s cm/a",
        "undelete pod/p, undelete sa/s, undelete cm/a");
    WANTS("cm/a", "metadata.ownerReferences: null");
    PLAN("widget/unknown; cm/a; owns widget/unknown cm/a; then; delete cm/a", "undelete cm/a");
    WANTS("cm/a", "metadata.ownerReferences.0.name: unknown");
}

TEST_WITH(indirect_dependents_return_with_a_custom_resource, NULL, script_teardown)
{
    script_given("as cluster; crd/widgets; crd/gadgets; widget/w; gadget/g; gadget/other; cm/a; "
                 "controls widget/w gadget/g; name widget/w");
    PLAN("owns gadget/g cm/a; then; delete widget/w gadget/g cm/a",
        "undelete widget/w, undelete gadget/g, undelete cm/a");
    WANTS("cm/a", "metadata.ownerReferences.0.name: g");
    PLAN("owns gadget/other cm/a; controls gadget/g cm/a; then; "
         "delete widget/w gadget/g gadget/other cm/a",
        "undelete widget/w, undelete gadget/g, undelete cm/a");
    PLAN("owns gadget/g cm/a; then; delete widget/w cm/a", "undelete widget/w, undelete gadget/g");
    PLAN("owns gadget/g cm/a; terminate gadget/g; then; delete widget/w gadget/g cm/a",
        "undelete widget/w");
    PLAN("owns gadget/g cm/a; recreate gadget/g; then; delete widget/w gadget/g cm/a",
        "undelete widget/w, undelete gadget/g");
    PLAN(
        "owns gadget/g cm/a; then; delete widget/w gadget/g cm/a crd/gadgets", "undelete widget/w");
}

TEST_WITH(a_dependent_keeps_only_the_owners_that_return_with_their_uids, NULL, script_teardown)
{
    PLAN("as cluster; crd/widgets; widget/w; pod/p; sa/s; cm/b; cm/a; owns pod/p cm/a; "
         "owns sa/s cm/a; owns cm/b cm/a; controls widget/w pod/p sa/s cm/b cm/a; then; "
         "delete widget/w pod/p sa/s cm/b cm/a; name widget/w",
        "undelete widget/w, undelete sa/s, undelete cm/b, undelete cm/a");
    WANTS("cm/a", "metadata.ownerReferences.0.name: b, metadata.ownerReferences.1.name: w");
}

TEST_WITH(a_malformed_owner_reference_is_removed, NULL, script_teardown)
{
    PLAN("cm/a metadata.ownerReferences: [{apiVersion: example.com/v1, kind: Unknown, name: u, "
         "uid: malformed}]; then; delete cm/a",
        "undelete cm/a, keep cm/a");
    WANTS("cm/a", "metadata.ownerReferences: null");
}

TEST_WITH(a_crd_that_was_never_established_returns_alone, NULL, script_teardown)
{
    PLAN("crd/widgets status: null; then; delete crd/widgets; name crd/widgets",
        "undelete crd/widgets");
}

TEST_WITH(a_named_object_with_a_controller_returns_with_its_crd, NULL, script_teardown)
{
    PLAN("crd/widgets; cm/a; widget/w; controls cm/a widget/w; then; "
         "delete crd/widgets widget/w; name crd/widgets widget/w",
        "undelete crd/widgets, undelete widget/w");
}

TEST_WITH(a_new_object_of_a_terminating_crd_is_left_to_its_controller, NULL, script_teardown)
{
    PLAN("crd/widgets; cm/a; then; widget/w; controls cm/a widget/w; terminate crd/widgets; "
         "name ns/default",
        "keep widget/w [manages it]");
}
