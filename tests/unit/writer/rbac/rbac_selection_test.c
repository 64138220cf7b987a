/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/rbac/rbac_selection.h"

#include <stdio.h>

#include "support/rbac_objects.h"

enum { BUDGET = 40000 };

static struct object_map map;
static struct view *view;
static struct arena arena;
static struct rbac_selection selection;
static struct rbac *rbac;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    arena_init(&arena, RBAC_SELECTION_MEMORY_MAX);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    rbac_destroy(&rbac);
    rbac_selection_deinit(&selection);
    arena_deinit(&arena);
    view_release(&view);
    object_map_deinit(&map);
    map = (struct object_map){0};
    return 0;
}

static void compile(uint64_t budget)
{
    view = view_create(&map, NULL, NULL, &(struct view_stat){0});
    rbac = rbac_create();
    assert_int_equal(rbac_selection_init(&selection, view, budget), ERR_OK);
    assert_int_equal(rbac_selection_compile(&selection, &arena, rbac), ERR_OK);
}

static bool reads(const char *user, const char *namespace)
{
    return rbac_allows(rbac, &(struct rbac_user){.name = bytes_of_string(user)},
        &(struct rbac_action){.verb = bytes_of_string("get"),
            .resource = bytes_of_string("pods"),
            .namespace = bytes_of_string(namespace)});
}

static void put_reader(void)
{
    rbac_objects_put(&map, "clusterroles", "", "reader", rbac_objects_body(RBAC_OBJECTS_READER));
}

static void put_roles(const char *namespace, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        rbac_objects_put(&map, namespace[0] != '\0' ? "roles" : "clusterroles", namespace,
            PRINTED("a%u", i), rbac_objects_role(1000));
    }
}

static unsigned count_used(const char *namespace)
{
    unsigned count = 0;

    for (size_t i = 0; i < selection.count; i++) {
        count += selection.items[i].state == RBAC_SELECTION_USED &&
                 text_is(selection.items[i].namespace, namespace);
    }
    return count;
}

TEST_WITH(everything_is_used_up_to_the_budget, setup, teardown)
{
    put_roles("a", 39);
    put_roles("", 1);
    compile(BUDGET);
    assert_int_equal(selection.ignored_count, 0);
}

TEST_WITH(only_the_newest_objects_of_the_largest_namespace_are_ignored, setup, teardown)
{
    put_reader();
    rbac_objects_put(&map, "rolebindings", "a", "old", rbac_objects_binding("owner"));
    put_roles("a", 100);
    rbac_objects_put(&map, "roles", "a", "0", rbac_objects_role(BUDGET));
    put_roles("b", 15);
    rbac_objects_put(&map, "rolebindings", "b", "new", rbac_objects_binding("ann"));
    rbac_objects_put(&map, "clusterrolebindings", "", "new", rbac_objects_binding("bob"));
    compile(BUDGET);
    assert_true(reads("owner", "a"));
    assert_true(reads("ann", "b"));
    assert_true(reads("bob", "c"));
    assert_int_equal(count_used("b"), 16);
    assert_int_equal(count_used("a"), 1 + 23);
}

TEST_WITH(cluster_scoped_objects_get_a_quarter_and_namespaces_equal_shares, setup, teardown)
{
    put_roles("a", 50);
    put_roles("b", 20);
    put_roles("", 50);
    compile(BUDGET);
    assert_int_equal(count_used(""), 10);
    assert_int_equal(count_used("a"), 15);
    assert_int_equal(count_used("b"), 15);
    assert_int_equal(selection.ignored_count, 80);
}

TEST_WITH(cluster_scoped_objects_get_what_namespaces_leave, setup, teardown)
{
    put_roles("", 50);
    put_roles("a", 5);
    compile(BUDGET);
    assert_int_equal(count_used(""), 35);
    assert_int_equal(count_used("a"), 5);
}

TEST_WITH(a_malformed_object_affects_no_other, setup, teardown)
{
    put_reader();
    rbac_objects_put(&map, "roles", "a", "r", rbac_objects_body("rules: [{verbs: [1]}]"));
    rbac_objects_put(&map, "rolebindings", "a", "r",
        rbac_objects_body("roleRef: {kind: Role, name: r}, subjects: [{kind: User, name: ann}]"));
    rbac_objects_put(&map, "rolebindings", "a", "key-twice",
        bytes_of_string("\x81\xa7roleRef\x82\xa1k\xa0\xa1k\xa0"));
    rbac_objects_put(&map, "rolebindings", "b", "r", rbac_objects_binding("ann"));
    compile(BUDGET);
    assert_int_equal(selection.ignored_count, 2);
    assert_false(reads("ann", "a"));
    assert_true(reads("ann", "b"));
}

TEST_WITH(aggregation_uses_labels_and_not_the_copied_rules, setup, teardown)
{
    rbac_objects_put(&map, "clusterroles", "", "reader",
        rbac_objects_body("aggregationRule: {clusterRoleSelectors: [{matchLabels: {a: b}}]}"));
    rbac_objects_put(&map, "clusterroles", "", "part",
        rbac_objects_body("metadata: {labels: {a: b}}, " RBAC_OBJECTS_READER));
    rbac_objects_put(&map, "clusterrolebindings", "", "r", rbac_objects_binding("ann"));
    compile(BUDGET);
    assert_true(reads("ann", "a"));
}

TEST_WITH(more_than_100000_bindings_are_all_used, setup, teardown)
{
    const struct bytes body = rbac_objects_binding("ann");

    put_reader();
    for (unsigned i = 0; i <= 100000; i++) {
        char namespace[16];

        (void)snprintf(namespace, sizeof namespace, "n%06u", i);
        rbac_objects_put(&map, "rolebindings", namespace, "r", body);
    }
    compile(RBAC_SELECTION_BUDGET);
    assert_true(reads("ann", "n100000"));
}
