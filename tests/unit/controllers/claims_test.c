/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/claims.h"

#include "base/text.h"
#include "controllers/lookup.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

#define SET(name, labels)                                                                          \
    "{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: " name ", labels: {" labels          \
    "}}, spec: {selector: {matchLabels: {app: a}}, template: {metadata: {labels: {app: a}}, "      \
    "spec: {containers: [{name: c, image: i}]}}}}"

static struct crew_rig rig;
static struct reaction reaction;

/* A Deployment that selects `app: a`, and two orphaned ReplicaSets. */
static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_init(&rig, (const struct reactor *const[]){NULL}, 0);
    reaction = (struct reaction){0};
    crew_rig_put(&rig,
        "{apiVersion: apps/v1, kind: Deployment, metadata: {name: a}, spec: {selector: "
        "{matchLabels: {app: a}}, template: {metadata: {labels: {app: a}}, spec: {containers: "
        "[{name: c, image: i}]}}}}");
    crew_rig_put(&rig, SET("mine", "app: a"));
    crew_rig_put(&rig, SET("other", "app: b"));
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_deinit(&rig);
    return 0;
}

/* Return how many ReplicaSets the Deployment owns. Its decisions are left in `reaction`. */
static uint32_t find(bool is_ending)
{
    struct view *view = state_view(rig.state);
    struct reactor_input input = {.view = view, .arena = &rig.arena};
    struct object_key key = object_key_of("apps", "deployments", "default", "a");
    struct label_selector selector;
    struct claims_query query = {.input = &input,
        .kind = builtin_kind(KIND_DEPLOYMENT),
        .member_kind = builtin_kind(KIND_REPLICA_SET),
        .selector = &selector};
    struct claims claims;
    struct doc owner;
    struct tree tree;

    reaction.decisions_count = 0;
    tree_init(&tree, &rig.arena);
    assert_int_equal(lookup_object(&input, &key, &owner, &query.object), ERR_OK);
    if (is_ending) {
        tree_set(&tree, tree_object_in(&tree, &owner, "metadata"), "deletionTimestamp",
            doc_text("2026-01-01T00:00:00Z"));
    }
    query.owner = &owner;
    assert_int_equal(
        label_selector_read(tree_at(&owner, "spec.selector"), &rig.arena, &selector), ERR_OK);
    assert_int_equal(claims_find(&claims, &query, &tree, &reaction), ERR_OK);
    view_release(&view);
    return claims.count;
}

/* Apply the single decision to the state. */
static void carry_out(void)
{
    assert_int_equal(reaction.decisions_count, 1);
    crew_rig_put_doc(&rig, builtin_kind(KIND_REPLICA_SET), reaction.decisions[0].doc);
}

TEST_WITH(matching_orphans_are_adopted, setup, teardown)
{
    struct doc set;

    assert_int_equal(find(false), 0);
    carry_out();
    set = crew_rig_get(&rig, "replicasets", "mine");
    assert_string_equal(crew_rig_text(&rig, &set, "metadata.ownerReferences.0.name"), "a");
    assert_string_equal(crew_rig_text(&rig, &set, "metadata.ownerReferences.0.kind"), "Deployment");
    assert_int_equal(find(false), 1);
    assert_int_equal(reaction.decisions_count, 0);
}

TEST_WITH(objects_that_no_longer_match_are_released, setup, teardown)
{
    struct doc set;
    struct tree tree;

    assert_int_equal(find(false), 0);
    carry_out();
    tree_init(&tree, &rig.arena);
    set = crew_rig_get(&rig, "replicasets", "mine");
    tree_set(&tree, tree_object_in(&tree, tree_object_in(&tree, &set, "metadata"), "labels"), "app",
        doc_text("b"));
    crew_rig_put_doc(&rig, builtin_kind(KIND_REPLICA_SET), set);
    assert_int_equal(find(false), 0);
    carry_out();
    set = crew_rig_get(&rig, "replicasets", "mine");
    assert_null(tree_at(&set, "metadata.ownerReferences"));
}

TEST_WITH(a_terminating_owner_neither_adopts_nor_releases, setup, teardown)
{
    assert_int_equal(find(true), 0);
    assert_int_equal(reaction.decisions_count, 0);
    assert_int_equal(find(false), 0);
    carry_out();
    assert_int_equal(find(true), 1);
    assert_int_equal(reaction.decisions_count, 0);
}

TEST_WITH(adoptions_per_reconcile_are_limited, setup, teardown)
{
    uint32_t mine = 0;

    for (unsigned i = 0; i < 2 * CLAIMS_CHANGED_MAX + 50; i++) {
        struct bytes yaml = text_format(&rig.arena, SET("m%u", "app: a") "%c", i, '\0');

        crew_rig_put(&rig, (const char *)yaml.base);
    }
    for (unsigned look = 0; look < 3; look++) {
        assert_int_equal(find(false), mine);
        assert_in_range(reaction.decisions_count, 1, CLAIMS_CHANGED_MAX);
        mine += reaction.decisions_count;
        for (uint32_t i = 0; i < reaction.decisions_count; i++) {
            crew_rig_put_doc(&rig, builtin_kind(KIND_REPLICA_SET), reaction.decisions[i].doc);
        }
    }
    assert_int_equal(mine, 2 * CLAIMS_CHANGED_MAX + 51);
}

TEST_WITH(an_orphan_with_very_many_labels_is_adopted_in_the_order_of_names, setup, teardown)
{
    const char *labels = "app: a";

    for (unsigned i = 0; i < INDEX_LABELS_MAX; i++) {
        labels = (const char *)text_format(&rig.arena, "%s, l%u: x", labels, i).base;
        crew_rig_put(&rig, (const char *)text_format(&rig.arena, SET("b%u", "app: b"), i).base);
    }
    crew_rig_put(&rig, (const char *)text_format(&rig.arena, SET("many", "%s"), labels).base);
    assert_int_equal(find(false), 0);
    assert_int_equal(reaction.decisions_count, 2);
    assert_string_equal(crew_rig_text(&rig, &reaction.decisions[0].doc, "metadata.name"), "many");
    assert_string_equal(crew_rig_text(&rig, &reaction.decisions[1].doc, "metadata.name"), "mine");
}
