/* SPDX-License-Identifier: Apache-2.0 */
/* Mutation of an object that was mutated before. The recursion is bounded by DOC_DEPTH_MAX. */
#include "writer/admission/dynamic/admission_write.h"

#include "schema/field/field.h"
#include "schema/field_set.h"
#include "schema/places.h"

/* How often a key of the old list occurs in each list. */
struct occurrences {
    uint32_t before, after;
    uint32_t old; /* The index of the old item in the mutated list. */
};

static struct doc without_repeats(struct tree *tree, const struct field_shape *shape,
    const struct doc *before, const struct doc *after);

static struct doc without_repeated_items(struct tree *tree, const struct field_shape *shape,
    const struct doc *before, const struct doc *after)
{
    const struct field_shape item_shape = field_shape_of_element(shape);
    struct occurrences *counts = arena_alloc_array(tree->arena, before->count, sizeof *counts);
    struct places places = places_make(tree, before->count);
    struct doc result = doc_array();

    for (uint32_t i = 0; counts != NULL && i < before->count; i++) {
        counts[i] = (struct occurrences){0};
        places_add(&places, field_key_of_element(tree, shape, &before->elements[i]), i);
    }
    if (counts == NULL || tree->err != ERR_OK) {
        if (tree->err == ERR_OK) {
            tree->err = ERR_NO_MEMORY;
        }
        return *after;
    }
    FOR_EACH (item, before) {
        const uint32_t at = places_first(&places, field_key_of_element(tree, shape, item));

        if (at != PLACES_NONE) {
            counts[at].before++;
        }
    }
    FOR_EACH (item, after) {
        const uint32_t at = places_first(&places, field_key_of_element(tree, shape, item));

        if (at != PLACES_NONE &&
            (counts[at].after++ == 0 || doc_is_equal(item, &before->elements[at]))) {
            counts[at].old = INDEX_OF(item);
        }
    }
    FOR_EACH (item, after) {
        const uint32_t at = places_first(&places, field_key_of_element(tree, shape, item));

        if (at == PLACES_NONE) {
            tree_append(tree, &result, *item);
        } else if (counts[at].after <= counts[at].before || counts[at].old != INDEX_OF(item)) {
            tree_append(
                tree, &result, without_repeats(tree, &item_shape, &before->elements[at], item));
        }
    }
    return result;
}

static struct doc without_repeats(struct tree *tree, const struct field_shape *shape,
    const struct doc *before, const struct doc *after)
{
    struct doc result;

    if (shape->form == FIELD_LEAF || tree_count(before) == 0 || before->type != after->type ||
        !field_shape_fits(shape, after) || doc_is_equal(before, after)) {
        return *after;
    }
    if (after->type == DOC_ARRAY) {
        return without_repeated_items(tree, shape, before, after);
    }
    result = tree_shallow(tree, after);
    for (uint32_t i = 0; tree->err == ERR_OK && i < result.count; i++) {
        struct doc_member *member = &result.members[i];
        struct field_shape below;

        if (field_shape_below(shape, doc_key(member), &below)) {
            member->value =
                without_repeats(tree, &below, doc_get(before, doc_key(member)), &member->value);
        }
    }
    return result;
}

void admission_write_drop_reinjected(
    const struct admission_chain *chain, const struct doc *before, struct doc *object)
{
    if (chain->writing->restored != NULL && chain->changes > 0) {
        const struct field_shape shape = field_shape_of_struct(chain->request.resource->object);

        *object = without_repeats(&chain->writing->tree, &shape, before, object);
    }
}
