/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/scope/rollback_filter.h"

#include "support/plan_script.h"
#include "unit/unit.h"

TEST_WITH(objects_types_and_namespaces_are_excluded, NULL, script_teardown)
{
    script_given("ns/b; cm/a; secret/a; then; cm/a data.k: v; cm/ab; delete secret/a; b:cm/a");
    PLAN("exclude cm/a", "delete cm/ab, undelete secret/a, delete b:cm/a");
    PLAN("exclude cm/a*", "undelete secret/a, delete b:cm/a");
    PLAN("exclude :cm/a", "delete cm/ab, undelete secret/a");
    PLAN("exclude :cm/", "undelete secret/a");
    PLAN("exclude ns/default", "delete b:cm/a");
    PLAN("exclude ns/", "restore cm/a, delete cm/ab, undelete secret/a, delete b:cm/a");
    PLAN("exclude cm/a; name cm/a", "");
}

TEST_WITH(dependents_stay_deleted_with_an_excluded_owner, NULL, script_teardown)
{
    script_given("deploy/d metadata.labels.app: web; rs/r; controls deploy/d rs/r; then; "
                 "delete deploy/d; as cluster; delete rs/r");
    PLAN("exclude deploy/d", "");
    PLAN("exclude user", "");
    PLAN("select app=db", "");
    PLAN("select app=web", "undelete deploy/d, undelete rs/r");
    PLAN("select app=web; exclude rs/r", "undelete deploy/d");
}

TEST_WITH(a_selector_matches_the_old_or_the_new_labels, NULL, script_teardown)
{
    PLAN("cm/old metadata.labels.a: b; cm/new; cm/other; then; cm/old metadata.labels: null; "
         "cm/new metadata.labels.a: b; cm/other data.k: v; select a=b",
        "restore cm/old, restore cm/new");
    PLAN("ns/b; b:cm/a metadata.labels.a: b; b:cm/b; then; delete b:cm/a b:cm/b ns/b; name ns/b; "
         "select a=b",
        "undelete ns/b, undelete b:cm/a");
    PLAN("ns/b; then; delete ns/b; select a=b", "");
}

TEST_WITH(all_changes_of_an_excluded_author_stay, NULL, script_teardown)
{
    script_given("cm/a; ns/b; b:cm/b; then; exclude bob; as user bob");
    PLAN("cm/a data.k: v; cm/new; delete b:cm/b", "");
    PLAN("cm/a data.k: v; name cm/a", "");
    PLAN("cm/a data.k: v; as user ann; cm/a data.l: v", "restore cm/a []");
    WANTS("cm/a", "data: {k: v}");
    PLAN("cm/a data.k: v; as user ann; delete cm/a", "undelete cm/a");
    WANTS("cm/a", "data: {k: v}");
    PLAN("cm/new; as user ann; cm/new data.k: v; cm/other", "delete cm/other");
    PLAN("terminate ns/b; as cluster; delete b:cm/b ns/b", "");
    PLAN("ns/c; as user ann; c:cm/c", "delete c:cm/c");
}

TEST(an_impersonated_change_has_both_names)
{
    const struct bytes name = bytes_of_string("ann as bob");

    assert_true(rollback_filter_is_author(name, name));
    assert_true(rollback_filter_is_author(name, bytes_of_string("ann")));
    assert_true(rollback_filter_is_author(name, bytes_of_string("bob")));
    assert_false(rollback_filter_is_author(name, bytes_of_string("an")));
}
