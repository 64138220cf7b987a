/* SPDX-License-Identifier: Apache-2.0 */
#include "state/rbac/rbac_usage.h"

#include "support/dice.h"
#include "support/rbac_objects.h"

#define AGGREGATES                                                                                 \
    "aggregationRule: {clusterRoleSelectors: [{matchLabels: {a: b}, matchExpressions: [{key: a, "  \
    "operator: In, values: [b]}]}]}"

static uint64_t cost(const char *resource, const char *fields)
{
    return rbac_objects_cost(resource, rbac_objects_body(fields));
}

TEST(only_what_authorization_reads_has_a_cost)
{
    /* 13 bytes, two list items and one map entry. */
    assert_int_equal(cost("roles", "rules: [{verbs: [get]}]"), 256 + 13 + 2 * 16 + 32);
    assert_int_equal(cost("roles", "rules: null, metadata: {labels: {a: b}, finalizers: [a], "
                                   "annotations: {a: b}}, subjects: [{}]"),
        RBAC_USAGE_OBJECT_COST);
    assert_int_equal(cost("clusterroles", "metadata: {labels: {a: b}}"), 256 + 5 + 32);
    assert_int_equal(cost("clusterroles", AGGREGATES ", " RBAC_OBJECTS_READER),
        cost("clusterroles", AGGREGATES));
    assert_int_equal(cost("rolebindings", "roleRef: {}, subjects: [{}]"), 256 + 1 + 2 + 16);
}

TEST(a_field_of_the_wrong_type_makes_an_object_malformed)
{
    static const char *const rows[][2] = {
        {"things", ""},
        {"roles", "rules: a"},
        {"roles", "rules: {a: {}}"},
        {"roles", "rules: [[]]"},
        {"roles", "rules: [{verbs: {a: b}}]"},
        {"roles", "rules: [{verbs: [1]}]"},
        {"roles", "rules: [{verbs: [null]}]"},
        {"clusterroles", "metadata: {labels: [a]}"},
        {"clusterroles", "aggregationRule: {clusterRoleSelectors: {a: {}}}"},
        {"clusterroles", "aggregationRule: {clusterRoleSelectors: [{a: [[[[[]]]]]}]}"},
        {"rolebindings", "roleRef: [a]"},
        {"clusterrolebindings", "subjects: {a: {}}"},
    };
    struct rbac_usage usage;

    FOR_ROWS (rows) {
        ASSERT_ROW(!rbac_usage_read(
            bytes_of_string(rows[row][0]), rbac_objects_body(rows[row][1]), &usage));
    }
}

TEST(a_namespace_counts_towards_the_total_only_up_to_its_limit)
{
    AUTO(object_map_deinit) struct object_map map = {0};
    AUTO(index_deinit) struct index index = {0};

    rbac_objects_put(&map, "roles", "a", "large", rbac_objects_role(RBAC_USAGE_NAMESPACE_MAX));
    rbac_objects_put(&map, "roles", "a", "small", rbac_objects_role(1000));
    rbac_objects_put(&map, "roles", "b", "small", rbac_objects_role(2000));
    rbac_objects_put(&map, "roles", "b", "malformed", rbac_objects_body("rules: a"));
    rbac_objects_put(&map, "clusterroles", "", "small", rbac_objects_role(3000));
    index_rebuild(&index, &map);
    assert_int_equal(
        rbac_usage_of_scope(&index, bytes_of_string("a")), RBAC_USAGE_NAMESPACE_MAX + 1000);
    assert_int_equal(rbac_usage_of_scope(&index, bytes_of_string("b")), 2000);
    assert_int_equal(rbac_usage_of_scope(&index, bytes_of(NULL, 0)), 3000);
    assert_int_equal(rbac_usage_of_namespaces(&index), RBAC_USAGE_NAMESPACE_MAX + 2000);
}

TEST(the_totals_equal_a_recount_after_any_changes)
{
    static const char *const namespaces[] = {"", "a", "b"}, *const names[] = {"x", "y", "z"};
    const struct bytes bodies[] = {rbac_objects_role(500), rbac_objects_role(9000),
        rbac_objects_body("rules: a"), rbac_objects_role(RBAC_USAGE_NAMESPACE_MAX - 700)};
    AUTO(object_map_deinit) struct object_map map = {0};
    AUTO(index_deinit) struct index index = {0};
    struct dice dice = dice_start("rbac_usage", 1);

    for (int step = 0; step < 30; step++) {
        const char *namespace = namespaces[dice_next(&dice) % 3],
                   *name = names[dice_next(&dice) % 3];
        const struct object_key key = object_key_of(RBAC_USAGE_GROUP, "roles", namespace, name);
        const uint64_t choice = dice_next(&dice) % 6;
        AUTO(object_release) struct object *before = NULL;
        AUTO(index_deinit) struct index recount = {0};
        struct object_key_bytes encoded;

        assert_int_equal(object_key_encode(&key, &encoded), ERR_OK);
        before = object_map_delete(&map, object_key_bytes_of(&encoded));
        if (choice < 4) {
            rbac_objects_put(&map, "roles", namespace, name, bodies[choice]);
        }
        rbac_usage_change(&index.map, before, object_map_get(&map, object_key_bytes_of(&encoded)));
        index_rebuild(&recount, &map);
        assert_int_equal(index.map.count, recount.map.count);
        assert_int_equal(rbac_usage_of_namespaces(&index), rbac_usage_of_namespaces(&recount));
        assert_int_equal(rbac_usage_of_scope(&index, key.namespace),
            rbac_usage_of_scope(&recount, key.namespace));
    }
}
