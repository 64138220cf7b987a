/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/scheduler/kin_table.h"

#include "controllers/scheduler/node_cache.h"
#include "state/occupancy.h"
#include "support/replayed_scheduler.h"

static const char *term(const char *selector)
{
    return PRINTED("{labelSelector: {%s}, topologyKey: kubernetes.io/hostname}", selector);
}

static const char *avoiding(const char *terms)
{
    return PRINTED(
        "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [%s]}}",
        terms);
}

static const char *random_term(struct dice *dice)
{
    const unsigned value = (unsigned)dice_below(dice, 4);
    const char *const selectors[] = {"", PRINTED("matchLabels: {app: a%u}", value),
        PRINTED("matchLabels: {app: a1, tier: t%u}", value),
        PRINTED("matchExpressions: [{key: app, operator: In, values: [a0, a%u]}]", value),
        PRINTED("matchExpressions: [{key: app, operator: NotIn, values: [a%u]}]", value)};

    return term(selectors[dice_below(dice, 5)]);
}

static void toggle_pod(struct scheduler_rig *rig, struct dice *dice)
{
    const char *name = PRINTED("p%u", (unsigned)dice_below(dice, 20)), *terms = random_term(dice);
    const unsigned label = (unsigned)dice_below(dice, 16), port = (unsigned)dice_below(dice, 4);

    for (uint64_t more = dice_below(dice, 4); more > 0; more--) {
        terms = PRINTED("%s, %s", terms, random_term(dice));
    }
    if (!replayed_scheduler_delete(rig, "", "pods", name)) {
        replayed_scheduler_put_pod(rig, name, PRINTED("app: a%u, tier: t%u", label % 4, label / 4),
            PRINTED("ports: [{containerPort: 1, hostPort: %u}]", port),
            PRINTED("nodeName: n0, %s", dice_below(dice, 4) == 0 ? "" : avoiding(terms)));
    }
}

/* Decode every class of the index. */
static uint32_t read_all(
    const struct view *view, struct arena *arena, struct placement_kin out_kins[20])
{
    struct occupancy_walk walk;
    struct occupancy_kin found;
    uint32_t count = 0;

    occupancy_walk_kins(&walk, view_index(view), bytes_of(NULL, 0), false);
    for (; occupancy_next_kin(&walk, &found); count++) {
        out_kins[count] = (struct placement_kin){.namespace = found.namespace, .id = found.id};
        assert_int_equal(placement_read_kin(found.packed, false, arena, &out_kins[count]), ERR_OK);
    }
    return count;
}

static void assert_found(struct placement_walk *walk, const struct placement_kin *wanted)
{
    const struct placement_kin *kin;

    do {
        kin = placement_next_kin(walk);
        assert_non_null(kin);
    } while (!bytes_are_equal(kin->id, wanted->id));
}

static void assert_pair(
    struct placement *placement, const struct placement_kin *a, const struct placement_kin *b)
{
    struct placement_walk walk;

    for (uint32_t i = 0; i < a->repelled.count; i++) {
        if (placement_term_matches(placement, &a->repelled.items[i], b)) {
            assert_int_equal(
                placement_walk_kins(placement, a->namespace, &a->repelled.items[i].selector, &walk),
                ERR_OK);
            assert_found(&walk, b);
            assert_int_equal(placement_walk_picky(placement, b, &walk), ERR_OK);
            assert_found(&walk, a);
        }
    }
    if (a->ports_count > 0 && b->ports_count > 0 && a->ports->port == b->ports->port) {
        assert_int_equal(placement_walk_ports(placement, a, &walk), ERR_OK);
        assert_found(&walk, b);
    }
}

TEST(after_any_changes_it_finds_all_that_decoding_every_class_finds)
{
    AUTO(node_cache_destroy) struct node_cache *cache = node_cache_create();
    struct dice dice = dice_start("kin_table", 93);
    struct scheduler_rig rig;

    replayed_scheduler_init(&rig, 1);
    for (unsigned step = 0; step < 100; step++) {
        AUTO(arena_deinit) struct arena arena = {.size_max = 64 << 20};
        AUTO(view_release) struct view *view = NULL;
        struct placement_kin kins[20];
        struct placement placement;
        uint32_t count;

        toggle_pod(&rig, &dice);
        toggle_pod(&rig, &dice);
        view = state_view(rig.cluster.state);
        assert_int_equal(placement_init(&placement, cache, view, &arena), ERR_OK);
        count = read_all(view, &arena, kins);
        for (uint32_t i = 0; i < count * count; i++) {
            assert_pair(&placement, &kins[i / count], &kins[i % count]);
        }
        assert_true(!placement.has_all_kins || cache->all_kins.count == count);
    }
    scheduler_rig_deinit(&rig);
}

static uint64_t decoded(void)
{
    const struct node_cache *cache = replayed_scheduler_memory->cache;

    return cache->all_kins.decoded + cache->constrained_kins.decoded;
}

static void put_workload(struct scheduler_rig *rig, const char *name, const char *spec)
{
    const char *labels = PRINTED("name: db, instance: %s, component: primary", name);

    replayed_scheduler_put_pod(rig, name, labels, "",
        PRINTED("%s, %s", avoiding(term(PRINTED("matchLabels: {%s}", labels))), spec));
}

TEST(a_new_pod_decodes_few_of_the_classes_with_anti_affinity)
{
    struct scheduler_rig rig;
    uint64_t before;

    replayed_scheduler_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n0", 1000, 1000, "", "");
    for (unsigned i = 0; i < 500; i++) {
        put_workload(&rig, PRINTED("db-%u", i), "nodeName: elsewhere");
    }
    put_workload(&rig, "first", "");
    replayed_scheduler_settle(&rig);
    before = decoded();
    put_workload(&rig, "second", "");
    replayed_scheduler_settle(&rig);
    scheduler_rig_assert(&rig, "second", "n0", NULL);
    assert_in_range(decoded() - before, 2, 10);
    scheduler_rig_deinit(&rig);
}
