/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The reactor that writes into each ClusterRole with an aggregation rule the rules of the roles
 * that it selects (schema/cluster_role.h). Access is decided without them; they are there to be
 * read.
 */
#include <stdlib.h>

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/map.h"
#include "base/pack.h"
#include "controllers/common/arena_array.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/reaction.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "schema/label_selector.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

#define KEY "aggregated roles"

enum { SELECTORS_MEMORY_MAX = 64 << 20 };

static bool is_aggregated(const struct object *role)
{
    return role != NULL && object_peek_value(role, "aggregationRule", NULL).size > 0;
}

static struct bytes labels_of(const struct object *role)
{
    return object_peek_value(role, "metadata", "labels");
}

/* Begin to read the selectors of a role. Returns their number. */
static uint32_t open_selectors(struct pack_reader *reader, const struct object *role)
{
    pack_reader_init(reader, object_peek_value(role, "aggregationRule", "clusterRoleSelectors"));
    return pack_read_array(reader, UINT32_MAX);
}

/* An invalid selector selects nothing. */
static enum err read_selector(
    struct bytes packed, struct arena *arena, struct label_selector *out_selector)
{
    struct doc doc;
    enum err err = doc_msgpack_decode(packed, arena, &doc, NULL);

    if (err != ERR_OK) {
        return err;
    }
    *out_selector = (struct label_selector){.selects_nothing = true};
    err = label_selector_read(&doc, arena, out_selector);
    return err == ERR_INVALID ? ERR_OK : err;
}

/* -- Change handlers --------------------------------------------------------------------------- */

static bool may_select(const struct object *aggregated, const struct object *role)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SELECTORS_MEMORY_MAX};
    struct label_selector selector;
    struct pack_reader reader;

    for (uint32_t left = open_selectors(&reader, aggregated); left > 0; left--) {
        if (read_selector(pack_read_value(&reader), &arena, &selector) != ERR_OK ||
            label_selector_matches_packed(&selector, labels_of(role))) {
            return true;
        }
    }
    return false;
}

static bool is_selected_by_label(
    const struct view *view, const struct object *role, struct bytes key, struct bytes value)
{
    const struct object *aggregated;
    struct index_walk walk;

    value_index_walk(&walk, view, VALUE_INDEX_ROLES_BY_SELECTOR, key, value);
    while ((aggregated = index_walk_next(&walk)) != NULL) {
        if (may_select(aggregated, role)) {
            return true;
        }
    }
    return false;
}

/* Whether the role, which may be NULL, aggregates or is selected. */
static bool takes_part(const struct view *view, const struct object *role)
{
    struct pack_reader reader;

    if (role == NULL || is_aggregated(role)) {
        return role != NULL;
    }
    pack_reader_init(&reader, labels_of(role));
    for (uint32_t left = pack_read_map(&reader, UINT32_MAX); left > 0; left--) {
        struct bytes key = pack_read_str(&reader, SIZE_MAX);

        if (is_selected_by_label(view, role, key, pack_read_str(&reader, SIZE_MAX))) {
            return true;
        }
    }
    return is_selected_by_label(view, role, VALUE_INDEX_NONE, VALUE_INDEX_NONE);
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    if (kind->builtin == KIND_CLUSTER_ROLE &&
        (takes_part(view, change->after) || takes_part(view, change->before))) {
        reactor_touch(touch, bytes_of_string(KEY));
    }
}

/* -- The rules of one role --------------------------------------------------------------------- */

struct roles {
    const struct object **items;
    uint32_t count, capacity;
};

/* A breadth-first search from an aggregated role. */
struct search {
    const struct reactor_input *input;
    struct roles found;
    struct map roles, selectors, rules; /* The keys or encodings of those that were seen. */
};

static void search_deinit(struct search *search)
{
    map_deinit(&search->roles);
    map_deinit(&search->selectors);
    map_deinit(&search->rules);
}

static enum err add_role(struct roles *roles, const struct object *role, struct arena *arena)
{
    const struct object **items = arena_array_reserve(
        arena, roles->items, roles->count, &roles->capacity, sizeof(const struct object *));

    if (items == NULL) {
        return ERR_NO_MEMORY;
    }
    roles->items = items;
    roles->items[roles->count++] = role;
    return ERR_OK;
}

static int compare_names(const void *a, const void *b)
{
    return bytes_compare(object_key_encoded(*(const struct object *const *)a),
        object_key_encoded(*(const struct object *const *)b));
}

static void sort_from(struct roles *roles, uint32_t first)
{
    if (roles->count > first + 1) {
        qsort(roles->items + first, roles->count - first, sizeof(const struct object *),
            compare_names);
    }
}

static enum err visit(struct search *search, const struct object *role)
{
    enum err err;

    if (map_get(&search->roles, object_key_encoded(role)) != NULL) {
        return ERR_OK;
    }
    err = map_set(&search->roles, object_key_encoded(role), search);
    return err != ERR_OK ? err : add_role(&search->found, role, search->input->arena);
}

static enum err visit_selected(struct search *search, const struct label_selector *selector)
{
    const struct label_requirement *label = selector->count > 0 ? selector->items : NULL;
    bool is_indexed = label != NULL && label->op == LABEL_IN && label->value_count == 1;
    const struct object *role;
    struct index_walk walk;
    struct view_list list;
    enum err err = ERR_OK;

    if (is_indexed) {
        value_index_walk(
            &walk, search->input->view, VALUE_INDEX_ROLES_BY_LABEL, label->key, label->values[0]);
    } else {
        lookup_list_all(&list, search->input->view, KIND_CLUSTER_ROLE);
    }
    while (err == ERR_OK &&
           (role = is_indexed ? index_walk_next(&walk) : view_list_next(&list)) != NULL) {
        if (label_selector_matches_packed(selector, labels_of(role))) {
            err = visit(search, role);
        }
    }
    return err;
}

/* Find the roles that `role` selects, in the order of their names. */
static enum err expand(struct search *search, const struct object *role)
{
    uint32_t first = search->found.count;
    struct pack_reader reader;

    for (uint32_t left = open_selectors(&reader, role); left > 0; left--) {
        struct bytes packed = pack_read_value(&reader);
        struct label_selector selector;
        enum err err;

        if (map_get(&search->selectors, packed) != NULL) {
            continue;
        }
        err = map_set(&search->selectors, packed, search);
        if (err != ERR_OK) {
            return err;
        }
        err = read_selector(packed, search->input->arena, &selector);
        if (err != ERR_OK) {
            return err;
        }
        err = visit_selected(search, &selector);
        if (err != ERR_OK) {
            return err;
        }
    }
    sort_from(&search->found, first);
    return ERR_OK;
}

/* Append the role's rules that are not in `rules` yet. */
static enum err collect(
    struct search *search, const struct object *role, struct tree *tree, struct doc *rules)
{
    struct pack_reader reader;

    pack_reader_init(&reader, object_peek_value(role, "rules", NULL));
    for (uint32_t left = pack_read_array(&reader, UINT32_MAX); left > 0; left--) {
        struct bytes packed = pack_read_value(&reader);
        struct doc rule;
        enum err err;

        if (map_get(&search->rules, packed) != NULL) {
            continue;
        }
        err = map_set(&search->rules, packed, search);
        if (err != ERR_OK) {
            return err;
        }
        err = doc_msgpack_decode(packed, tree->arena, &rule, NULL);
        if (err != ERR_OK) {
            return err;
        }
        tree_append(tree, rules, rule);
    }
    return tree->err;
}

/* A selected role may aggregate in its turn. In a circle, each counts once. */
static enum err find_rules(const struct reactor_input *input, const struct object *role,
    struct tree *tree, struct doc *out_rules)
{
    AUTO(search_deinit) struct search search = {.input = input};
    uint8_t seed[SIPHASH_KEY_SIZE] = {0};
    enum err err;

    bytes_put_key_u64(seed, input->chance);
    map_init(&search.roles, seed, MAP_COUNT_MAX);
    map_init(&search.selectors, seed, MAP_COUNT_MAX);
    map_init(&search.rules, seed, MAP_COUNT_MAX);
    *out_rules = doc_array();
    err = visit(&search, role);
    for (uint32_t i = 0; i < search.found.count && err == ERR_OK; i++) {
        role = search.found.items[i];
        err = is_aggregated(role) ? expand(&search, role) : collect(&search, role, tree, out_rules);
    }
    return err;
}

/* Decide what the role lacks or has too much. */
static enum err mend(
    const struct reactor_input *input, const struct object *role, struct reaction *reaction)
{
    const struct schema_kind *kind = builtin_kind(KIND_CLUSTER_ROLE);
    struct arena_mark mark = arena_mark(input->arena);
    struct tree tree = {.arena = input->arena};
    const struct doc *there;
    struct doc doc, rules;
    enum err err = find_rules(input, role, &tree, &rules);

    if (err != ERR_OK) {
        return err;
    }
    err = object_doc_of(role, kind, 0, input->arena, &doc);
    if (err != ERR_OK) {
        return err;
    }
    there = tree_at(&doc, "rules");
    if (there == NULL ? rules.count == 0 : doc_is_equal(there, &rules)) {
        arena_release(input->arena, mark);
        return ERR_OK;
    }
    doc = tree_shallow(&tree, &doc);
    tree_set(&tree, &doc, "rules", rules);
    return tree.err == ERR_OK ? reaction_decide(reaction, DECISION_UPDATE, kind, doc) : tree.err;
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct roles aggregated = {0};
    const struct object *role;
    struct index_walk walk;
    enum err err = ERR_OK;

    lookup_walk(&walk, input->view, VALUE_INDEX_AGGREGATED_ROLES);
    while (err == ERR_OK && (role = index_walk_next(&walk)) != NULL) {
        if (!object_peek_has(role, "metadata", "deletionTimestamp")) {
            err = add_role(&aggregated, role, input->arena);
        }
    }
    sort_from(&aggregated, 0);
    out_reaction->is_separate = true;
    /* Each change has us look again: what is too much for one time follows. */
    for (uint32_t i = 0; err == ERR_OK && i < aggregated.count &&
                         out_reaction->decisions_count < REACTOR_DECISIONS_MAX;
         i++) {
        err = mend(input, aggregated.items[i], out_reaction);
    }
    return err;
}

const struct reactor role_aggregation_reactor = {.name = "clusterrole-aggregation-controller",
    .version = 1,
    .on_change = on_change,
    .react = react};
