/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/patch_strategic.h"

#include <stdlib.h>

#include "schema/patch_merge.h"
#include "schema/places.h"
#include "schema/tree.h"

#define ORDER "$setElementOrder/"
#define DELETE_FROM "$deleteFromPrimitiveList/"
#define UNKNOWN_DIRECTIVE "unknown patch type found in $patch"

struct merger {
    struct tree tree;
    struct error *error;
};

enum directive { DIRECTIVE_NONE, DIRECTIVE_REPLACE, DIRECTIVE_DELETE, DIRECTIVE_BAD };

static enum directive directive_of(const struct doc *patch)
{
    const struct doc *value = doc_get(patch, bytes_of_string("$patch"));
    struct bytes word = tree_text(patch, "$patch");

    if (value == NULL || tree_is_word(word, "merge")) {
        return DIRECTIVE_NONE;
    }
    return tree_is_word(word, "replace")  ? DIRECTIVE_REPLACE
           : tree_is_word(word, "delete") ? DIRECTIVE_DELETE
                                          : DIRECTIVE_BAD;
}

static bool is_directive(struct bytes key)
{
    return key.size > 0 && key.base[0] == '$' &&
           (tree_is_word(key, "$patch") || tree_is_word(key, "$retainKeys") ||
               (key.size > sizeof ORDER - 1 && memcmp(key.base, ORDER, sizeof ORDER - 1) == 0) ||
               (key.size > sizeof DELETE_FROM - 1 &&
                   memcmp(key.base, DELETE_FROM, sizeof DELETE_FROM - 1) == 0));
}

/* What stands behind a prefix of the key; empty where it has another one. */
static struct bytes behind(struct bytes key, const char *prefix)
{
    size_t size = strlen(prefix);

    return key.size > size && memcmp(key.base, prefix, size) == 0
               ? bytes_of(key.base + size, key.size - size)
               : bytes_of(NULL, 0);
}

/* -- What is new: without directives and nulls ------------------------------------------------- */

static enum err clean_struct(struct merger *merger, const struct schema_struct *structure,
    const struct doc *patch, struct doc *out_value);

static enum err clean_list(struct merger *merger, const struct schema_struct *structure,
    const struct doc *patch, struct doc *out_value)
{
    struct doc list = doc_array();
    enum err err = ERR_OK;

    for (uint32_t i = 0; err == ERR_OK && i < patch->count; i++) {
        const struct doc *element = &patch->elements[i];
        struct doc value = *element;

        if (element->type == DOC_OBJECT && directive_of(element) != DIRECTIVE_NONE) {
            continue;
        }
        if (element->type == DOC_OBJECT) {
            err = clean_struct(merger, structure, element, &value);
        }
        tree_append(&merger->tree, &list, value);
    }
    *out_value = list;
    return err == ERR_OK ? merger->tree.err : err;
}

static enum err clean_field(struct merger *merger, const struct schema_field *field,
    const struct doc *patch, struct doc *out_value)
{
    struct doc nothing = doc_null();

    if (field != NULL && field->type == SCHEMA_OBJECT && patch->type == DOC_ARRAY) {
        return clean_list(merger, field->object, patch, out_value);
    }
    if (field != NULL && field->type == SCHEMA_OBJECT && patch->type == DOC_OBJECT) {
        return clean_struct(merger, field->object, patch, out_value);
    }
    if (patch->type == DOC_OBJECT) {
        struct doc kept = tree_shallow(&merger->tree, patch);

        (void)doc_object_remove(&kept, bytes_of_string("$patch"));
        return merger->tree.err == ERR_OK
                   ? patch_merge(&nothing, &kept, merger->tree.arena, out_value)
                   : merger->tree.err;
    }
    *out_value = *patch;
    return ERR_OK;
}

/* Recurses along the structures: SCHEMA_DEPTH_MAX. */
static enum err clean_struct(struct merger *merger, const struct schema_struct *structure,
    const struct doc *patch, struct doc *out_value)
{
    struct doc made = doc_object();
    enum err err = ERR_OK;

    for (uint32_t i = 0; err == ERR_OK && i < patch->count; i++) {
        const struct doc_member *member = &patch->members[i];
        struct doc value = doc_null();

        if (member->value.type == DOC_NULL || is_directive(doc_key(member))) {
            continue;
        }
        err = clean_field(
            merger, schema_field_find(structure, doc_key(member)), &member->value, &value);
        tree_set_bytes(&merger->tree, &made, doc_key(member), value);
    }
    *out_value = made;
    return err == ERR_OK ? merger->tree.err : err;
}

/* -- Lists ------------------------------------------------------------------------------------- */

/* What tells an element apart: the value of its merge key, or the element itself. */
static const struct doc *identity(const struct schema_field *field, const struct doc *element)
{
    return field->merge_key == NULL ? element : doc_get(element, bytes_of_string(field->merge_key));
}

/* The keys of a list's elements, NULL with what nothing tells apart, and where each stands first.
 */
struct keyed {
    struct bytes *keys;
    struct places places;
};

static struct keyed keyed_of(
    struct merger *merger, const struct schema_field *field, const struct doc *list)
{
    struct tree *tree = &merger->tree;
    struct keyed keyed = {.keys = arena_alloc_array(tree->arena, list->count, sizeof *keyed.keys),
        .places = places_make(tree, list->count)};

    if (keyed.keys == NULL && tree->err == ERR_OK) {
        tree->err = arena_refusal(tree->arena, list->count * sizeof *keyed.keys);
    }
    for (uint32_t i = 0; tree->err == ERR_OK && i < list->count; i++) {
        const struct doc *value = identity(field, &list->elements[i]);

        keyed.keys[i] = value == NULL ? bytes_of(NULL, 0) : places_key(tree, value);
        if (value != NULL) {
            places_add(&keyed.places, keyed.keys[i], i);
        }
    }
    return keyed;
}

static uint32_t place_in(struct keyed *keyed, struct bytes key)
{
    return key.base == NULL ? PLACES_NONE : places_first(&keyed->places, key);
}

/* An element's position in its list, and what it is sorted by. */
struct ranked {
    uint32_t rank, at;
};

static int compare_ranked(const void *a, const void *b)
{
    const struct ranked *left = a, *right = b;

    return left->rank != right->rank ? (left->rank > right->rank) - (left->rank < right->rank)
                                     : (left->at > right->at) - (left->at < right->at);
}

/* Bring `list` into order: what `order` names in its order, the rest between as before (`server`):
 * an element that is not named comes before the first named one that it preceded. Elements with
 * the same key, such as the TCP and UDP port 53, all stay and move together. */
static enum err put_in_order(struct merger *merger, const struct schema_field *field,
    const struct doc *order, const struct doc *server, struct doc *list)
{
    struct tree *tree = &merger->tree;
    struct keyed in_order = keyed_of(merger, field, order);
    struct keyed in_list = keyed_of(merger, field, list);
    struct keyed in_server = keyed_of(merger, field, server);
    struct ranked *ranked = arena_alloc_array(tree->arena, list->count, sizeof *ranked);
    struct doc sorted = doc_array();
    uint32_t named_count = 0;

    if (ranked == NULL || tree->err != ERR_OK) {
        return tree->err != ERR_OK ? tree->err
                                   : arena_refusal(tree->arena, list->count * sizeof *ranked);
    }
    for (uint32_t at = 0; at < list->count; at++) {
        uint32_t named = place_in(&in_order, in_list.keys[at]);
        uint32_t first = in_list.keys[at].base == NULL ? at : place_in(&in_list, in_list.keys[at]);

        ranked[at] =
            (struct ranked){.rank = named != PLACES_NONE ? named : order->count + first, .at = at};
        named_count += named != PLACES_NONE;
    }
    qsort(ranked, list->count, sizeof *ranked, compare_ranked);
    for (uint32_t named = 0, rest = named_count; named < named_count || rest < list->count;) {
        bool takes_rest = named == named_count;

        if (named < named_count && rest < list->count) {
            uint32_t left = place_in(&in_server, in_list.keys[ranked[rest].at]);
            uint32_t right = place_in(&in_server, in_list.keys[ranked[named].at]);

            takes_rest = right != PLACES_NONE && left < right;
        }
        tree_append(tree, &sorted, list->elements[ranked[takes_rest ? rest++ : named++].at]);
    }
    if (tree->err == ERR_OK) {
        *list = sorted;
    }
    return tree->err;
}

static enum err merge_struct(struct merger *merger, const struct schema_struct *structure,
    const struct doc *target, const struct doc *patch, struct doc *out_result);

/* The elements of the list `patch` that delete a key, or all others. */
static struct doc select_deletions(
    struct merger *merger, const struct schema_field *field, const struct doc *patch, bool wanted)
{
    struct doc selected = doc_array();

    for (uint32_t i = 0; patch != NULL && patch->type == DOC_ARRAY && i < patch->count; i++) {
        const struct doc *element = &patch->elements[i];
        bool is_deletion = field->merge_key != NULL && identity(field, element) != NULL &&
                           directive_of(element) == DIRECTIVE_DELETE;

        if (is_deletion == wanted) {
            tree_append(&merger->tree, &selected, *element);
        }
    }
    return selected;
}

/* `target` without the elements that `patch`, which may be NULL, deletes. As in Kubernetes,
 * deletions come first, wherever they stand in the patch. */
static struct doc after_deletions(struct merger *merger, const struct schema_field *field,
    const struct doc *target, const struct doc *patch)
{
    struct doc deletions = select_deletions(merger, field, patch, true), kept = doc_array();
    struct keyed deleted, present;

    if (deletions.count == 0) {
        return *target;
    }
    deleted = keyed_of(merger, field, &deletions);
    present = keyed_of(merger, field, target);
    for (uint32_t i = 0; merger->tree.err == ERR_OK && i < target->count; i++) {
        if (place_in(&deleted, present.keys[i]) == PLACES_NONE) {
            tree_append(&merger->tree, &kept, target->elements[i]);
        }
    }
    return kept;
}

/* Merge each element of `patch`, which has no deletions, into the first one with its key, or append
 * it. A list of scalars loses its duplicates. */
static enum err merge_elements(struct merger *merger, const struct schema_field *field,
    const struct doc *target, const struct doc *patch, struct doc *out_list)
{
    struct tree *tree = &merger->tree;
    struct doc all = tree_shallow(tree, target), kept = doc_array();
    struct keyed keyed;
    enum err err;

    for (uint32_t i = 0; i < patch->count; i++) {
        tree_append(tree, &all, patch->elements[i]);
    }
    keyed = keyed_of(merger, field, &all);
    err = tree->err;
    for (uint32_t i = target->count; err == ERR_OK && field->merge_key != NULL && i < all.count;
         i++) {
        const struct doc *element = &patch->elements[i - target->count];
        uint32_t first = place_in(&keyed, keyed.keys[i]);
        struct doc value = *element;

        if (first == PLACES_NONE) {
            return error_set(merger->error, ERR_INVALID,
                "map: an element of %s does not contain declared merge key: %s", field->name,
                field->merge_key);
        }
        if (directive_of(element) == DIRECTIVE_BAD) {
            return error_set(merger->error, ERR_INVALID, UNKNOWN_DIRECTIVE);
        }
        err = first == i
                  ? clean_struct(merger, field->object, element, &value)
                  : merge_struct(merger, field->object, &all.elements[first], element, &value);
        all.elements[first] = value;
    }
    for (uint32_t i = 0; err == ERR_OK && i < all.count; i++) {
        if ((field->merge_key != NULL && i < target->count) ||
            place_in(&keyed, keyed.keys[i]) == i) {
            tree_append(tree, &kept, all.elements[i]);
        }
    }
    *out_list = kept;
    return err == ERR_OK ? tree->err : err;
}

static bool replaces_list(const struct doc *patch)
{
    for (uint32_t i = 0; i < patch->count; i++) {
        if (patch->elements[i].type == DOC_OBJECT &&
            directive_of(&patch->elements[i]) == DIRECTIVE_REPLACE) {
            return true;
        }
    }
    return false;
}

static enum err merge_list(struct merger *merger, const struct schema_field *field,
    const struct doc *target, const struct doc *patch, struct doc *out_result)
{
    struct doc kept, changes;
    enum err err;

    if ((field->flags & SCHEMA_MERGE) == 0 || replaces_list(patch)) {
        return clean_field(merger, field, patch, out_result);
    }
    kept = after_deletions(merger, field, target, patch);
    changes = select_deletions(merger, field, patch, false);
    err = merge_elements(merger, field, &kept, &changes, out_result);
    return err == ERR_OK ? put_in_order(merger, field, &changes, &kept, out_result) : err;
}

/* -- Objects ----------------------------------------------------------------------------------- */

/* A map of texts and the like, whose members no table names. */
static enum err merge_map(struct merger *merger, const struct schema_field *field,
    const struct doc *target, const struct doc *patch, struct doc *out_result)
{
    struct doc kept;

    switch (directive_of(patch)) {
    case DIRECTIVE_NONE:
        kept = tree_shallow(&merger->tree, patch);
        (void)doc_object_remove(&kept, bytes_of_string("$patch"));
        return merger->tree.err == ERR_OK
                   ? patch_merge(target, &kept, merger->tree.arena, out_result)
                   : merger->tree.err;
    case DIRECTIVE_REPLACE:
        return clean_field(merger, field, patch, out_result);
    case DIRECTIVE_DELETE:
        *out_result = doc_object();
        return ERR_OK;
    case DIRECTIVE_BAD:
        break;
    }
    return error_set(merger->error, ERR_INVALID, UNKNOWN_DIRECTIVE);
}

/* One member of the patch into the object. */
static enum err merge_member(struct merger *merger, const struct schema_field *field,
    const struct doc_member *member, struct doc *object)
{
    const struct doc *target = doc_get(object, doc_key(member));
    const struct doc *patch = &member->value;
    struct doc value = *patch;
    enum err err;

    if (target == NULL && directive_of(patch) == DIRECTIVE_DELETE) {
        return ERR_OK;
    }
    if (target == NULL || target->type != patch->type || field == NULL ||
        (field->flags & SCHEMA_REPLACE) != 0) {
        err = target != NULL && field == NULL
                  ? patch_merge(target, patch, merger->tree.arena, &value)
                  : clean_field(merger, field, patch, &value);
    } else if (patch->type == DOC_ARRAY) {
        err = merge_list(merger, field, target, patch, &value);
    } else if (patch->type == DOC_OBJECT && field->type == SCHEMA_OBJECT) {
        err = merge_struct(merger, field->object, target, patch, &value);
    } else if (patch->type == DOC_OBJECT) {
        err = merge_map(merger, field, target, patch, &value);
    } else {
        err = clean_field(merger, field, patch, &value);
    }
    if (err == ERR_OK) {
        tree_set_bytes(&merger->tree, object, doc_key(member), value);
    }
    return err == ERR_OK ? merger->tree.err : err;
}

static bool is_listed(const struct doc_member *member, void *context)
{
    return places_first(context, doc_key(member)) != PLACES_NONE;
}

/* Of the object only the listed members stay; the patch may name no others. */
static enum err retain_keys(struct merger *merger, const struct doc *patch, struct doc *object)
{
    const struct doc *list = doc_get(patch, bytes_of_string("$retainKeys"));
    struct places names;

    if (list == NULL) {
        return ERR_OK;
    }
    if (list->type != DOC_ARRAY) {
        return error_set(merger->error, ERR_INVALID, "$retainKeys must be a list of field names");
    }
    names = places_make(&merger->tree, list->count);
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->elements[i].type == DOC_STRING) {
            places_add(&names, doc_bytes(&list->elements[i]), i);
        }
    }
    for (uint32_t i = 0; i < patch->count; i++) {
        if (!is_directive(doc_key(&patch->members[i])) &&
            patch->members[i].value.type != DOC_NULL && !is_listed(&patch->members[i], &names)) {
            return error_set(merger->error, ERR_INVALID,
                "the keys of the patch must be a subset of $retainKeys");
        }
    }
    *object = tree_filter(&merger->tree, object, is_listed, &names);
    return merger->tree.err;
}

/* "$deleteFromPrimitiveList/<list>" */
static enum err delete_from(
    struct merger *merger, const struct doc_member *member, struct bytes name, struct doc *object)
{
    struct doc *target = tree_member_bytes(object, name);
    const struct doc *values = &member->value;
    struct doc kept = doc_array();
    struct tree *tree = &merger->tree;
    struct places deleted;

    if (values->type != DOC_ARRAY) {
        return error_set(merger->error, ERR_INVALID, "$deleteFromPrimitiveList must be a list");
    }
    if (target == NULL || target->type != DOC_ARRAY) {
        return ERR_OK;
    }
    deleted = places_make(tree, values->count);
    for (uint32_t i = 0; tree->err == ERR_OK && i < values->count; i++) {
        places_add(&deleted, places_key(tree, &values->elements[i]), i);
    }
    for (uint32_t i = 0; tree->err == ERR_OK && i < target->count; i++) {
        if (places_first(&deleted, places_key(tree, &target->elements[i])) == PLACES_NONE) {
            tree_append(tree, &kept, target->elements[i]);
        }
    }
    *target = kept;
    return tree->err;
}

/* The order of the list that was there, as far as `now` has its elements. As many new ones as went
 * have taken their places, at its end: so Kubernetes puts them behind what others have added. */
static struct doc order_before(struct merger *merger, const struct schema_field *field,
    const struct doc *before, const struct doc *patch, const struct doc *now)
{
    struct tree *tree = &merger->tree;
    struct doc kept = after_deletions(merger, field, before, patch);
    struct keyed old = keyed_of(merger, field, &kept), new = keyed_of(merger, field, now);
    struct doc order = doc_array();

    for (uint32_t i = 0; tree->err == ERR_OK && i < kept.count; i++) {
        if (place_in(&new, old.keys[i]) != PLACES_NONE) {
            tree_append(tree, &order, kept.elements[i]);
        }
    }
    for (uint32_t i = 0; tree->err == ERR_OK && i < now->count && order.count < before->count;
         i++) {
        if (place_in(&old, new.keys[i]) == PLACES_NONE) {
            tree_append(tree, &order, now->elements[i]);
        }
    }
    return order;
}

/* The changed elements must be a subsequence of the order. kubectl breaks this rule if keys repeat,
 * and its patch would then overwrite the wrong elements. */
static enum err check_order(struct merger *merger, const struct schema_field *field,
    const struct doc *order, const struct doc *patch)
{
    uint32_t next = 0;

    for (uint32_t i = 0; i < order->count; i++) {
        if (identity(field, &order->elements[i]) == NULL) {
            return error_set(merger->error, ERR_INVALID,
                "map: an element of " ORDER "%s does not contain declared merge key: %s",
                field->name, field->merge_key);
        }
    }
    for (uint32_t i = 0;
         order->count > 0 && patch != NULL && patch->type == DOC_ARRAY && i < patch->count; i++) {
        const struct doc *key = identity(field, &patch->elements[i]);

        if (directive_of(&patch->elements[i]) != DIRECTIVE_NONE) {
            continue;
        }
        while (next < order->count && !doc_is_equal(key, identity(field, &order->elements[next]))) {
            next++;
        }
        if (next++ == order->count) {
            return error_set(merger->error, ERR_INVALID,
                "the order in patch list %s doesn't match $setElementOrder list; if its elements "
                "share a merge key, use kubectl replace",
                field->name);
        }
    }
    return ERR_OK;
}

/* "$setElementOrder/<list>" */
static enum err set_order(struct merger *merger, const struct schema_struct *structure,
    const struct doc *target, const struct doc *patch, const struct doc_member *member,
    struct doc *object)
{
    struct bytes name = behind(doc_key(member), ORDER);
    const struct schema_field *field = schema_field_find(structure, name);
    const struct doc *before = doc_get(target, name);
    struct doc *list = tree_member_bytes(object, name), none = doc_array(), own, server;
    enum err err;

    if (member->value.type != DOC_ARRAY) {
        return error_set(merger->error, ERR_INVALID, "$setElementOrder must be a list");
    }
    if (list == NULL || list->type != DOC_ARRAY || field == NULL ||
        (field->flags & SCHEMA_MERGE) == 0) {
        return ERR_OK;
    }
    err = check_order(merger, field, &member->value, doc_get(patch, name));
    if (err != ERR_OK) {
        return err;
    }
    if (before == NULL || before->type != DOC_ARRAY) {
        before = &none;
    }
    own = *list;
    server = field->merge_key == NULL
                 ? *before
                 : order_before(merger, field, before, doc_get(patch, name), list);
    err = put_in_order(merger, field, &member->value, &server, &own);
    *list = own;
    return err;
}

static enum err merge_directives(struct merger *merger, const struct schema_struct *structure,
    const struct doc *target, const struct doc *patch, struct doc *object)
{
    enum err err = ERR_OK;

    for (uint32_t i = 0; err == ERR_OK && i < patch->count; i++) {
        struct bytes name = behind(doc_key(&patch->members[i]), DELETE_FROM);

        if (name.size > 0) {
            err = delete_from(merger, &patch->members[i], name, object);
        }
    }
    for (uint32_t i = 0; err == ERR_OK && i < patch->count; i++) {
        if (behind(doc_key(&patch->members[i]), ORDER).size > 0) {
            err = set_order(merger, structure, target, patch, &patch->members[i], object);
        }
    }
    return err;
}

/* Recurses along the structures: SCHEMA_DEPTH_MAX. */
static enum err merge_struct(struct merger *merger, const struct schema_struct *structure,
    const struct doc *target, const struct doc *patch, struct doc *out_result)
{
    enum directive directive = directive_of(patch);
    struct doc object;
    enum err err;

    if (directive == DIRECTIVE_BAD) {
        return error_set(merger->error, ERR_INVALID, UNKNOWN_DIRECTIVE);
    }
    if (directive == DIRECTIVE_REPLACE) {
        return clean_struct(merger, structure, patch, out_result);
    }
    if (directive == DIRECTIVE_DELETE) {
        *out_result = doc_object();
        return ERR_OK;
    }
    object = tree_without_nulls(&merger->tree, target, patch);
    err = merger->tree.err == ERR_OK ? retain_keys(merger, patch, &object) : merger->tree.err;
    for (uint32_t i = 0; err == ERR_OK && i < patch->count; i++) {
        const struct doc_member *member = &patch->members[i];

        if (!is_directive(doc_key(member)) && member->value.type != DOC_NULL) {
            err = merge_member(
                merger, schema_field_find(structure, doc_key(member)), member, &object);
        }
    }
    if (err == ERR_OK) {
        err = merge_directives(merger, structure, target, patch, &object);
    }
    *out_result = object;
    return err;
}

enum err patch_strategic(const struct schema_struct *structure, const struct doc *target,
    const struct doc *patch, struct arena *arena, struct doc *out_result, struct error *error)
{
    struct merger merger = {.error = error};
    struct doc result;
    enum err err;

    if (patch->type != DOC_OBJECT || target->type != DOC_OBJECT) {
        return error_set(error, ERR_INVALID, "a strategic merge patch must be an object");
    }
    tree_init(&merger.tree, arena);
    err = merge_struct(&merger, structure, target, patch, &result);
    if (err == ERR_OK) {
        *out_result = result;
    }
    return err;
}
