/* SPDX-License-Identifier: Apache-2.0 */
/* tests/rollback/release_fixes_test.py runs these commands. */
#include "history/incidents/incidents.h"

#include "unit/history/incidents/incidents_rig.h"

static const struct doc *expect_undo(uint64_t change, const char *command)
{
    const struct doc *item = expect("data", change);

    assert_string_equal(json_of(tree_at(item, "cause.undo.command")), FORMAT("\"%s\"", command));
    return item;
}

static void expect_no_undo(uint64_t change, const char *why)
{
    const struct doc *item = expect("data", change);

    assert_null(tree_at(item, "cause.undo"));
    expect_text(item, "cause.noUndo", why);
}

/* The next pod waits for the ConfigMap. */
static uint64_t delete_settings(void)
{
    const uint64_t change = put(KIND_CONFIG_MAP, "data", "settings", NULL);

    db.pod++;
    put_pod(&db, "containerStatuses: [{name: main, state: {waiting: {reason: "
                 "CreateContainerConfigError}}}]");
    return change;
}

static void put_record(int number, const char *status)
{
    (void)put(KIND_SECRET, "data", FORMAT("sh.helm.release.v1.db.v%d", number),
        FORMAT("metadata: {labels: {owner: helm, name: db, version: '%d', status: %s}}", number,
            status));
}

static uint64_t put_marked(const char *metadata, const char *mode)
{
    return put(KIND_CONFIG_MAP, "data", "settings",
        FORMAT("{metadata: {%s}, data: {MODE: %s}}", metadata, mode));
}

TEST_WITH(an_edit_is_reverted, setup, teardown)
{
    const uint64_t change = deploy(&db, "args: [typo]");

    replace_pod(&db, false);
    expect_text(expect_undo(change, FORMAT("reckon revert %d deployment/db -n data", (int)change)),
        "cause.undo.request", FORMAT("\"revision\":%d", (int)change));
}

TEST_WITH(a_deleted_object_is_undeleted, setup, teardown)
{
    expect_text(expect_undo(delete_settings(), "reckon undelete configmap/settings -n data"),
        "cause.undo.request.onlyGone", "true");
}

TEST_WITH(a_release_is_reverted_as_a_whole, setup, teardown)
{
    static const char marks[] =
        "annotations: {meta.helm.sh/release-name: db, meta.helm.sh/release-namespace: data}";
    uint64_t change;

    put_record(1, "pending-install");
    (void)put_marked(marks, "fast");
    put_record(1, "deployed");
    run(&db, db.container);
    put_record(2, "pending-upgrade");
    change = put_marked(marks, "fsat");
    put_record(1, "superseded");
    put_record(2, "deployed");
    replace_pod(&db, false);
    expect_text(expect_undo(change, FORMAT("reckon revert helm/data/db@2:%d", (int)change - 1)),
        "release.name", "helm/db@2");
}

TEST_WITH(a_change_that_is_undone_has_no_undo, setup, teardown)
{
    const uint64_t change = put_settings(&db, "MODE: fsat");

    replace_pod(&db, false);
    wait_s(60);
    (void)put_settings(&db, "MODE: fast");
    expect_no_undo(change, "has been undone");
}

TEST_WITH(an_object_of_a_controller_has_no_undo, setup, teardown)
{
    const uint64_t change =
        put_marked("ownerReferences: [{apiVersion: a.example/v1, kind: Pool, name: db, controller: "
                   "true, uid: 00000000-0000-4000-8000-000000000002}]",
            "fsat");

    replace_pod(&db, false);
    expect_no_undo(change, "a controller manages");
}

TEST_WITH(no_undo_deletes_a_recreated_workload, setup, teardown)
{
    const uint64_t deletion = put(KIND_DEPLOYMENT, "data", "db", NULL);
    const uint64_t change = deploy(&db, "args: [typo]");

    replace_pod(&db, false);
    expect_no_undo(change, FORMAT("--to %d", (int)deletion - 1));
}
