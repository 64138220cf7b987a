/* SPDX-License-Identifier: Apache-2.0 */
/* The list of an incident without a cause. */
#include "history/incidents/incidents.h"

#include "unit/history/incidents/list_rig.h"

static uint64_t put_flag(const char *name, const char *value)
{
    return put(KIND_CONFIG_MAP, "shop", name, FORMAT("data: {engine: %s}", value));
}

static const struct doc *fail_web(void)
{
    set_ready(&web, false);
    return expect("shop", 0);
}

TEST_WITH(the_newest_change_is_first_whether_or_not_it_is_marked, setup, teardown)
{
    const uint64_t callee = deploy(&db, "args: [serve, --strict]");
    const uint64_t other = put_flag("flags", "new");
    const uint64_t elsewhere = put(KIND_CONFIG_MAP, "blog", "flags", "{}");
    const struct doc *item = expect_row(expect_row(fail_web(), 0, other), 1, callee);

    assert_false(tree_is_true(find_row(item, other), "onPath"));
    assert_null(find_row(expect_marked(item, callee), elsewhere));
}

TEST_WITH(other_changes_do_not_push_out_those_along_the_path, setup, teardown)
{
    const uint64_t change = put_settings(&web, "MODE: slow");
    const struct doc *item;
    uint64_t last = 0;

    for (int i = 0; i < 40; i++) {
        last = put_flag("busy", FORMAT("e%d", i));
    }
    item = expect_marked(expect_row(fail_web(), 0, last), change);
    assert_int_equal(tree_count(tree_at(item, "recentChanges")), 8);
}

TEST_WITH(an_edit_of_only_the_labels_of_a_config_map_is_not_marked, setup, teardown)
{
    const uint64_t change = put(
        KIND_CONFIG_MAP, "shop", "settings", "{metadata: {labels: {a: b}}, data: {MODE: fast}}");

    assert_false(tree_is_true(find_row(expect_row(fail_web(), 0, change), change), "onPath"));
}

TEST_WITH(changes_of_the_whole_cluster_and_of_its_dns_are_listed, setup, teardown)
{
    const uint64_t dns = put(KIND_CONFIG_MAP, "kube-system", "coredns", "data: {Corefile: x}");
    const uint64_t role = put(KIND_CLUSTER_ROLE, "", "reader", "rules: []");

    (void)expect_row(expect_row(fail_web(), 0, role), 1, dns);
    assert_null(strstr(json_of(list_incidents("shop", true)), "coredns"));
}

TEST_WITH(an_undone_change_and_its_undo_are_left_out, setup, teardown)
{
    const uint64_t undone = put_settings(&web, "MODE: slow");
    const uint64_t kept = put_settings(&web, "MODE: slow, THEME: dark");
    const uint64_t again = put_settings(&web, "MODE: slower, THEME: dark");
    const uint64_t undo = put_settings(&web, "MODE: fast, THEME: dark");
    const uint64_t created = put_flag("flags", "new");
    const uint64_t deleted = put(KIND_CONFIG_MAP, "shop", "flags", NULL);
    const struct doc *item = expect_row(fail_web(), 0, kept);

    assert_null(find_row(item, undone));
    assert_null(find_row(item, again));
    assert_null(find_row(item, undo));
    assert_null(find_row(item, created));
    assert_null(find_row(item, deleted));
}

TEST_WITH(a_change_that_is_made_again_after_its_undo_is_listed, setup, teardown)
{
    const uint64_t first = put_settings(&web, "MODE: slow");
    uint64_t second;

    (void)put_settings(&web, "MODE: fast");
    second = put_settings(&web, "MODE: slow");
    assert_null(find_row(expect_row(fail_web(), 0, second), first));
}

TEST_WITH(an_undo_is_listed_if_the_pod_has_only_worked_with_the_change, setup, teardown)
{
    uint64_t deletion;

    (void)put(KIND_ROLE_BINDING, "shop", "reader",
        "subjects: [{kind: ServiceAccount, name: app, namespace: shop}]");
    replace_pod(&web, true);
    wait_s(60);
    deletion = put(KIND_ROLE_BINDING, "shop", "reader", NULL);
    (void)expect_marked(expect_row(fail_web(), 0, deletion), deletion);
}

TEST_WITH(a_new_claim_does_not_undo_the_deletion_of_the_old_one, setup, teardown)
{
    uint64_t deletion;

    (void)put(KIND_PERSISTENT_VOLUME_CLAIM, "shop", "files", "{}");
    deletion = put(KIND_PERSISTENT_VOLUME_CLAIM, "shop", "files", NULL);
    (void)put(KIND_PERSISTENT_VOLUME_CLAIM, "shop", "files", "{}");
    (void)expect_row(fail_web(), 1, deletion);
}

TEST_WITH(the_log_of_a_running_container_is_shown_from_the_failure_on, setup, teardown)
{
    const struct doc *item = fail_web();

    assert_string_equal(json_of(tree_at(item, "log.since")), json_of(tree_at(item, "start.time")));
    assert_string_equal(
        json_of(tree_at(item, "pathLogs.0.since")), json_of(tree_at(item, "start.time")));
}
