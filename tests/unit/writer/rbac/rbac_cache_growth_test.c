/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/rbac/rbac_cache.h"

#include "support/rbac_objects.h"
#include "support/work.h"

static bool reads(struct rbac_cache *cache, const struct object_map *map, const char *namespace)
{
    AUTO(view_release) struct view *view = view_create(map, NULL, NULL, &(struct view_stat){0});

    return rbac_allows(rbac_cache_get(cache, view),
        &(struct rbac_user){.name = bytes_of_string("ann")},
        &(struct rbac_action){.verb = bytes_of_string("get"),
            .resource = bytes_of_string("pods"),
            .namespace = bytes_of_string(namespace)});
}

/* The comparisons for a new binding and a new ClusterRole, beside `count` of each. */
static uint64_t work_beside(unsigned count)
{
    const struct bytes role = rbac_objects_body(RBAC_OBJECTS_READER);
    const struct bytes binding = rbac_objects_binding("ann");
    struct rbac_cache cache = {0};
    struct object_map map = {0};
    uint64_t work, compiled;

    rbac_objects_put(&map, "clusterroles", "", "reader", role);
    rbac_objects_put(&map, "clusterroles", "", "sum",
        rbac_objects_body("aggregationRule: {clusterRoleSelectors: [{matchLabels: {a: b}}]}"));
    for (unsigned i = 0; i < count; i++) {
        rbac_objects_put(&map, "rolebindings", PRINTED("team-%u", i), "member", binding);
        rbac_objects_put(&map, "clusterroles", "", PRINTED("role-%u", i), role);
    }
    assert_false(reads(&cache, &map, "team-5x"));
    rbac_objects_put(&map, "rolebindings", "team-5x", "member", binding);
    rbac_objects_put(&map, "clusterroles", "", "role-5x", role);
    compiled = cache.compiled;
    work = work_done();
    assert_true(reads(&cache, &map, "team-5x"));
    work = work_done() - work;
    assert_int_equal(cache.compiled - compiled, 2);
    rbac_cache_deinit(&cache);
    object_map_deinit(&map);
    return work;
}

TEST(a_change_costs_the_same_beside_ten_times_as_many_objects)
{
    const uint64_t small = work_beside(1000);

    assert_in_range(work_beside(10000), 1, 2 * small);
}
