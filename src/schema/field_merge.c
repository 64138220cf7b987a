/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/field_merge.h"

#include "base/text.h"
#include "schema/places.h"

/* -- Merging ------------------------------------------------------------------------------------
 */

static struct doc merge(struct tree *tree, const struct field_shape *shape, const struct doc *live,
    const struct doc *config);

static struct doc merge_members(struct tree *tree, const struct field_shape *shape,
    const struct doc *live, const struct doc *config)
{
    struct doc made =
        live == NULL || live->type != DOC_OBJECT ? doc_object() : tree_shallow(tree, live);

    for (uint32_t i = 0; i < config->count; i++) {
        struct bytes key = doc_key(&config->members[i]);
        const struct doc *there = doc_get(live, key);
        struct field_shape below;
        if (field_shape_below(shape, key, &below)) {
            tree_set_bytes(tree, &made, key, merge(tree, &below, there, &config->members[i].value));
        } else {
            tree_set_bytes(tree, &made, key, config->members[i].value);
        }
    }
    return made;
}

/* The keys of a list's elements, and where each stands first. */
struct keyed {
    struct bytes *keys;
    uint32_t count;
    struct places places;
};

static struct keyed keyed_of(
    struct tree *tree, const struct field_shape *shape, const struct doc *list)
{
    uint32_t count = list != NULL && list->type == DOC_ARRAY ? list->count : 0;
    struct keyed keyed = {.keys = arena_alloc_array(tree->arena, count + 1, sizeof *keyed.keys),
        .places = places_make(tree, count)};

    if (keyed.keys == NULL) {
        tree->err = tree->err == ERR_OK ? ERR_NO_MEMORY : tree->err;
        return keyed;
    }
    for (uint32_t i = 0; i < count; i++) {
        keyed.keys[i] = field_key_of_element(tree, shape, &list->elements[i]);
        places_add(&keyed.places, keyed.keys[i], i);
    }
    keyed.count = count;
    return keyed;
}

/* Two lists of elements with keys that are becoming one. */
struct joining {
    struct keyed live, config;
    uint32_t l, r;   /* How far both were taken. */
    uint32_t shared; /* The next of `config`, from r on, that `live` has too. */
};

static void find_shared(struct joining *joining)
{
    joining->shared = joining->shared < joining->r ? joining->r : joining->shared;
    while (
        joining->shared < joining->config.count &&
        places_first(&joining->live.places, joining->config.keys[joining->shared]) == PLACES_NONE) {
        joining->shared++;
    }
}

/* Whether the next element of `live` is passed over: it was taken already, or its turn comes later
 * by the order of `config`. */
static bool is_passed(struct joining *joining)
{
    struct bytes key = joining->live.keys[joining->l];
    uint32_t other = places_first(&joining->config.places, key);

    return other != PLACES_NONE &&
           (other < joining->r ||
               (joining->shared < joining->config.count &&
                   !bytes_are_equal(joining->config.keys[joining->shared], key)));
}

/* Elements that only `live` has come as soon as those before them are there; the order of what both
 * have, and of what is new, is that of `config`. */
static void merge_in_order(struct tree *tree, const struct field_shape *shape,
    const struct doc *live, const struct doc *config, struct doc *made)
{
    struct field_shape below = field_shape_of_element(shape);
    struct joining joining = {
        .live = keyed_of(tree, shape, live), .config = keyed_of(tree, shape, config)};
    struct keyed *old = &joining.live, *new = &joining.config;

    while (tree->err == ERR_OK && (joining.l < old->count || joining.r < new->count)) {
        find_shared(&joining);
        if (joining.l < old->count && is_passed(&joining)) {
            joining.l++;
        } else if (joining.l < old->count &&
                   places_first(&new->places, old->keys[joining.l]) == PLACES_NONE) {
            tree_append(tree, made, live->elements[joining.l++]);
        } else {
            uint32_t place = places_first(&old->places, new->keys[joining.r]);
            const struct doc *there = place == PLACES_NONE ? NULL : &live->elements[place];
            tree_append(tree, made, merge(tree, &below, there, &config->elements[joining.r++]));
        }
    }
}

/* Recurses along the structures: SCHEMA_DEPTH_MAX. */
static struct doc merge(struct tree *tree, const struct field_shape *shape, const struct doc *live,
    const struct doc *config)
{
    struct doc made = doc_array();
    bool is_list = live != NULL && live->type == DOC_ARRAY && config->type == DOC_ARRAY;

    if ((shape->form == FIELD_STRUCT || shape->form == FIELD_MAP) && config->type == DOC_OBJECT) {
        return merge_members(tree, shape, live, config);
    }
    if ((shape->form == FIELD_KEYED || shape->form == FIELD_SET) && is_list) {
        if (doc_is_equal(live, config)) {
            return *live;
        }
        merge_in_order(tree, shape, live, config, &made);
        return made;
    }
    return *config;
}

struct doc field_merge(struct tree *tree, const struct schema_struct *object,
    const struct doc *live, const struct doc *config)
{
    struct field_shape shape = field_shape_of_struct(object);

    return merge(tree, &shape, live, config);
}

/* -- Taking out ---------------------------------------------------------------------------------
 */

static bool is_in(const struct doc *set)
{
    return set->count == 0 || doc_get(set, bytes_of_string(".")) != NULL;
}

static struct doc take_out(struct tree *tree, const struct field_shape *shape,
    const struct doc *doc, const struct doc *set, bool drops_emptied);

static bool is_emptied(
    const struct field_shape *shape, const struct doc *before, const struct doc *after)
{
    return shape->form == FIELD_STRUCT && !shape->object->is_custom && tree_count(before) > 0 &&
           tree_count(after) == 0;
}

static struct doc take_members(struct tree *tree, const struct field_shape *shape,
    const struct doc *doc, const struct doc *set, bool drops_emptied)
{
    struct doc made = doc_object();

    for (uint32_t i = 0; i < doc->count; i++) {
        struct bytes key = doc_key(&doc->members[i]);
        const struct doc *below = doc_get(set, field_key_of_name(tree, key));
        struct field_shape shape_below;
        if (below == NULL || !field_shape_below(shape, key, &shape_below)) {
            tree_set_bytes(tree, &made, key, doc->members[i].value);
        } else if (!is_in(below)) {
            const struct doc *value = &doc->members[i].value;
            struct doc rest = take_out(tree, &shape_below, value, below, drops_emptied);

            if (!drops_emptied || !is_emptied(&shape_below, value, &rest)) {
                tree_set_bytes(tree, &made, key, rest);
            }
        }
    }
    return made;
}

static struct doc take_elements(struct tree *tree, const struct field_shape *shape,
    const struct doc *doc, const struct doc *set, bool drops_emptied)
{
    struct field_shape shape_below = field_shape_of_element(shape);
    struct doc made = doc_array();

    for (uint32_t i = 0; i < doc->count; i++) {
        struct bytes key = field_key_of_element(tree, shape, &doc->elements[i]);
        const struct doc *below = doc_get(set, key);
        if (below == NULL) {
            tree_append(tree, &made, doc->elements[i]);
        } else if (!is_in(below)) {
            tree_append(
                tree, &made, take_out(tree, &shape_below, &doc->elements[i], below, drops_emptied));
        }
    }
    return made;
}

/* Recurses along the structures: SCHEMA_DEPTH_MAX. */
static struct doc take_out(struct tree *tree, const struct field_shape *shape,
    const struct doc *doc, const struct doc *set, bool drops_emptied)
{
    if ((shape->form == FIELD_STRUCT || shape->form == FIELD_MAP) && doc->type == DOC_OBJECT) {
        return take_members(tree, shape, doc, set, drops_emptied);
    }
    if ((shape->form == FIELD_KEYED || shape->form == FIELD_SET) && doc->type == DOC_ARRAY) {
        return take_elements(tree, shape, doc, set, drops_emptied);
    }
    return *doc;
}

struct doc field_remove(struct tree *tree, const struct schema_struct *object,
    const struct doc *doc, const struct doc *set)
{
    struct field_shape shape = field_shape_of_struct(object);

    return take_out(tree, &shape, doc, set, false);
}

struct doc field_prune(struct tree *tree, const struct schema_struct *object, const struct doc *doc,
    const struct doc *set)
{
    struct field_shape shape = field_shape_of_struct(object);

    return take_out(tree, &shape, doc, set, true);
}

/* -- Fields that lead to others -----------------------------------------------------------------
 */

static struct field_node name_fields(
    struct tree *tree, const struct field_shape *shape, const struct doc *set)
{
    struct field_node made = field_node_empty();

    made.is_member = is_in(set);
    for (uint32_t i = 0; i < set->count; i++) {
        struct bytes key = doc_key(&set->members[i]);
        struct field_shape below = {.form = FIELD_LEAF};
        struct field_node node;
        bool is_field = false;
        if (text_is(key, ".")) {
            continue;
        }
        if (text_begins(key, "f:") && (shape->form == FIELD_STRUCT || shape->form == FIELD_MAP)) {
            struct bytes name = bytes_of(key.base + 2, key.size - 2);
            is_field = field_shape_below(shape, name, &below) && field_shape_declares(shape, name);
        } else if (shape->form == FIELD_KEYED) {
            below = field_shape_of_element(shape);
        }
        node = name_fields(tree, &below, &set->members[i].value);
        node.is_member = node.is_member || is_field;
        field_node_add(tree, &made, key, &node);
    }
    return made;
}

struct doc field_set_named(
    struct tree *tree, const struct schema_struct *object, const struct doc *set)
{
    struct field_shape shape = field_shape_of_struct(object);

    return name_fields(tree, &shape, set).below;
}
