/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/rbac/rbac_cache.h"

#include "support/dice.h"
#include "support/rbac_objects.h"
#include "writer/rbac/rbac_selection.h"

enum { NAMES = 4 };

static const char *const namespaces[] = {"", "one", "two"};

static void drop(
    struct object_map *map, const char *resource, const char *namespace, const char *name)
{
    const struct object_key key = object_key_of(RBAC_USAGE_GROUP, resource, namespace, name);
    struct object_key_bytes encoded;

    assert_int_equal(object_key_encode(&key, &encoded), ERR_OK);
    object_unref(object_map_delete(map, object_key_bytes_of(&encoded)));
}

static unsigned roll(struct dice *dice, unsigned count)
{
    return (unsigned)dice_below(dice, count);
}

static struct bytes random_role(struct dice *dice)
{
    const unsigned label = roll(dice, 3), selected = roll(dice, 9), resource = roll(dice, 1000);

    return rbac_objects_body(PRINTED("metadata: {labels: {l: v%u}}, rules: [{verbs: [get], "
                                     "apiGroups: [''], resources: [r%u]}]%s",
        label, resource,
        selected >= 3 ? ""
                      : PRINTED(", aggregationRule: {clusterRoleSelectors: [{matchLabels: "
                                "{l: v%u}}]}",
                            selected)));
}

static struct bytes random_binding(struct dice *dice)
{
    static const char *const subjects[] = {"{kind: User, name: ann}", "{kind: Group, name: staff}",
        "{kind: ServiceAccount, name: bot}", "{kind: ServiceAccount, name: bot, namespace: one}",
        "{kind: Robot, name: ann}"};
    const unsigned first = roll(dice, 5), second = roll(dice, 5), role = roll(dice, NAMES);

    return rbac_objects_body(PRINTED("roleRef: {kind: %s, name: n%u}, subjects: [%s, %s]",
        roll(dice, 2) == 0 ? "Role" : "ClusterRole", role, subjects[first], subjects[second]));
}

static void change_one(struct object_map *map, struct dice *dice)
{
    static const char *const resources[2][2] = {
        {"clusterroles", "clusterrolebindings"}, {"roles", "rolebindings"}};
    /* The subject has its name twice, which only decoding finds. */
    static const char twice[] = "\x81\xa8subjects\x91\x82\xa4name\xa1x\xa4name\xa1y";
    const char *namespace = namespaces[roll(dice, 3)], *name = PRINTED("n%u", roll(dice, NAMES));
    const unsigned is_binding = roll(dice, 2), action = roll(dice, 12);
    const char *resource = resources[namespace[0] != '\0'][is_binding];

    if (action < 3) {
        drop(map, resource, namespace, name);
    } else if (action == 3) {
        rbac_objects_put(
            map, resource, namespace, name, rbac_objects_body("rules: 1, subjects: 1"));
    } else if (action == 4) {
        rbac_objects_put(map, resource, namespace, name, bytes_of_string(twice));
    } else {
        rbac_objects_put(
            map, resource, namespace, name, is_binding ? random_binding(dice) : random_role(dice));
    }
}

/* All rules that each user and role has, in their order. */
static struct doc list_rules(const struct rbac *rbac, struct arena *arena)
{
    static const char *const users[] = {
        "ann", "system:serviceaccount:one:bot", "system:serviceaccount:two:bot"};
    const struct bytes group = bytes_of_string("staff");
    struct doc all = doc_array();

    for (unsigned i = 0; i < 3 * NAMES; i++) {
        const struct bytes namespace = bytes_of_string(namespaces[i / NAMES]);
        const struct rbac_user user = {
            bytes_of_string(users[i % NAMES % 3]), &group, i % NAMES / 3};
        const char name[] = {'n', (char)('0' + i % NAMES), '\0'};
        enum err err = rbac_rules_of_role(rbac, namespace, bytes_of_string(name), arena, &all);

        assert_int_equal(doc_array_append(&all, arena, doc_int(err)), ERR_OK);
        assert_int_equal(rbac_rules_of_user(rbac, &user, namespace, arena, &all), ERR_OK);
        assert_int_equal(doc_array_append(&all, arena, doc_null()), ERR_OK);
    }
    return all;
}

static void assert_same_as_full_compilation(struct rbac_cache *cache, const struct object_map *map)
{
    AUTO(view_release) struct view *view = view_create(map, NULL, NULL, &(struct view_stat){0});
    AUTO(arena_deinit) struct arena arena = {.size_max = RBAC_SELECTION_MEMORY_MAX};
    AUTO(rbac_selection_deinit) struct rbac_selection selection = {0};
    AUTO(rbac_destroy) struct rbac *full = rbac_create();
    struct doc expected, found;

    assert_int_equal(rbac_selection_init(&selection, view, cache->budget), ERR_OK);
    assert_int_equal(rbac_selection_compile(&selection, &arena, full), ERR_OK);
    expected = list_rules(full, &arena);
    found = list_rules(rbac_cache_get(cache, view), &arena);
    assert_true(doc_is_equal(&expected, &found));
    assert_int_equal(cache->ignored_count, selection.ignored_count);
}

TEST(after_any_changes_it_equals_a_full_compilation)
{
    /* The objects cost about 8,000 bytes, so they cross the second budget again and again. */
    struct rbac_cache caches[] = {{.budget = RBAC_SELECTION_BUDGET}, {.budget = 8000}};
    struct dice dice = dice_start("rbac_cache", 93);
    struct object_map map = {0}, earlier = {0};
    unsigned excess = 0;

    for (unsigned step = 0; step < 600; step++) {
        for (unsigned left = 1 + roll(&dice, 3); left > 0; left--) {
            change_one(&map, &dice);
        }
        for (unsigned i = 0; i < 2; i++) {
            assert_same_as_full_compilation(&caches[i], step % 50 == 49 ? &earlier : &map);
        }
        excess += caches[1].cost > caches[1].budget;
        if (step % 50 == 25) {
            object_map_deinit(&earlier);
            object_map_ref(&map, &earlier);
        }
    }
    assert_in_range(excess, 1, 599);
    rbac_cache_deinit(&caches[0]);
    rbac_cache_deinit(&caches[1]);
    object_map_deinit(&earlier);
    object_map_deinit(&map);
}
