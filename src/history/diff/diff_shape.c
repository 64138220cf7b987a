/* SPDX-License-Identifier: Apache-2.0 */
#include "history/diff/diff_shape.h"

#include <stdlib.h>

#include "base/text.h"
#include "schema/places.h"

enum { KEYS_MAX = 8 };

/* -- Shapes ------------------------------------------------------------------------------------ */

/* Without a schema, objects are compared key by key. */
static const struct field_shape unknown = {.form = FIELD_MAP};

static struct field_shape shape_of(const struct schema_field *field);

/* The shape of a field's value or, for a list or map, of one element. */
static struct field_shape shape_of_one(const struct schema_field *field)
{
    if (field != NULL && field->shape != SCHEMA_ONE && field->element != NULL) {
        return shape_of(field->element);
    }
    if (field == NULL || field->type == SCHEMA_ANY) {
        return unknown;
    }
    return field->type == SCHEMA_OBJECT ? field_shape_of_struct(field->object)
                                        : (struct field_shape){.form = FIELD_LEAF};
}

static struct field_shape shape_of(const struct schema_field *field)
{
    struct field_shape shape = {.form = FIELD_LEAF, .field = field};

    if (field == NULL || field->shape == SCHEMA_ONE) {
        return shape_of_one(field);
    }
    if (field->shape == SCHEMA_MAP) {
        shape.form = FIELD_MAP;
    } else if (field->list == SCHEMA_LIST_KEYED || field->merge_key != NULL) {
        shape.form = FIELD_KEYED;
    } else if (field->list == SCHEMA_LIST_SET) {
        shape.form = FIELD_SET;
    }
    return shape;
}

struct field_shape diff_shape_of_kind(const struct schema_kind *kind)
{
    return kind == NULL ? unknown : field_shape_of_struct(kind->object);
}

struct field_shape diff_shape_below(const struct field_shape *shape, struct bytes key)
{
    return shape->form == FIELD_MAP ? shape_of_one(shape->field)
                                    : shape_of(schema_field_find(shape->object, key));
}

struct field_shape diff_shape_of_element(const struct field_shape *shape)
{
    return shape_of_one(shape->field);
}

bool diff_shape_opens(const struct field_shape *shape, const struct doc *value)
{
    return tree_count(value) > 0 && field_shape_fits(shape, value);
}

/* -- Names of elements ------------------------------------------------------------------------- */

const char *const *diff_shape_keys(const struct field_shape *shape)
{
    return shape->form == FIELD_KEYED && shape->field->list == SCHEMA_LIST_KEYED
               ? shape->field->keys
               : NULL;
}

/* Most keys are strings. Any other key is written as JSON. */
static struct bytes name_of(struct tree *tree, const struct doc *value)
{
    if (value == NULL) {
        return bytes_of(NULL, 0);
    }
    return value->type == DOC_STRING ? doc_bytes(value) : places_key(tree, value);
}

/* A key that is missing counts as its default. */
static struct bytes key_of(struct tree *tree, const struct schema_struct *object,
    const struct doc *element, const char *key)
{
    const struct doc *value = doc_get(element, bytes_of_string(key));

    if (value == NULL || value->type == DOC_NULL) {
        const struct schema_field *field = schema_field_find(object, bytes_of_string(key));
        value = field == NULL ? NULL : field->fallback;
    }
    return name_of(tree, value);
}

static struct bytes name_of_element(
    struct tree *tree, const struct field_shape *shape, const struct doc *element)
{
    const struct schema_field *field = shape->field;
    const char *const *keys = diff_shape_keys(shape);
    struct bytes name;

    if (shape->form == FIELD_SET) {
        return name_of(tree, element);
    }
    if (keys == NULL) {
        return key_of(tree, field->object, element, field->merge_key);
    }
    name = key_of(tree, field->object, element, keys[0]);
    for (unsigned i = 1; keys[i] != NULL && i < KEYS_MAX; i++) {
        struct bytes next = key_of(tree, field->object, element, keys[i]);
        name = text_format(tree->arena, "%.*s,%.*s", TEXT_OF(name), TEXT_OF(next));
    }
    return name;
}

/* -- Elements ---------------------------------------------------------------------------------- */

static int compare_elements(const void *a, const void *b)
{
    const struct diff_element *left = *(struct diff_element *const *)a;
    const struct diff_element *right = *(struct diff_element *const *)b;
    int order = bytes_compare(left->name, right->name);

    return order != 0 ? order : (left->index > right->index) - (left->index < right->index);
}

/* Return pointers to the elements, sorted by name and then by index. */
static struct diff_element **sort(struct tree *tree, struct diff_element *elements, uint32_t count)
{
    struct diff_element **sorted =
        arena_alloc_array(tree->arena, (size_t)count + 1, sizeof *sorted);

    if (sorted == NULL) {
        if (tree->err == ERR_OK) {
            tree->err = ERR_TOO_BIG;
        }
        return NULL;
    }
    for (uint32_t i = 0; i < count; i++) {
        sorted[i] = &elements[i];
    }
    qsort(sorted, count, sizeof(struct diff_element *), compare_elements);
    return sorted;
}

struct diff_element *diff_shape_elements(
    struct tree *tree, const struct field_shape *shape, const struct doc *list)
{
    uint32_t count = tree_count(list);
    struct diff_element *elements =
        count == 0 ? NULL : arena_alloc_array(tree->arena, count, sizeof *elements);
    struct diff_element **sorted;

    if (elements == NULL) {
        if (tree->err == ERR_OK && count > 0) {
            tree->err = ERR_TOO_BIG;
        }
        return NULL;
    }
    for (uint32_t i = 0; i < count; i++) {
        elements[i] =
            (struct diff_element){.name = name_of_element(tree, shape, &list->elements[i]),
                .index = i,
                .same = PLACES_NONE};
    }
    sorted = sort(tree, elements, count);
    for (uint32_t i = 1; sorted != NULL && i < count; i++) {
        if (bytes_are_equal(sorted[i - 1]->name, sorted[i]->name)) {
            sorted[i]->occurrence = sorted[i - 1]->occurrence + 1;
        }
    }
    return sorted == NULL ? NULL : elements;
}

static int compare_names(const struct diff_element *left, const struct diff_element *right)
{
    int order = bytes_compare(left->name, right->name);

    return order != 0
               ? order
               : (left->occurrence > right->occurrence) - (left->occurrence < right->occurrence);
}

void diff_shape_match(struct tree *tree, struct diff_element *left, uint32_t left_count,
    struct diff_element *right, uint32_t right_count)
{
    struct diff_element **a = sort(tree, left, left_count);
    struct diff_element **b = sort(tree, right, right_count);

    for (uint32_t i = 0, j = 0; a != NULL && b != NULL && i < left_count && j < right_count;) {
        int order = compare_names(a[i], b[j]);
        if (order == 0) {
            a[i]->same = b[j]->index;
            b[j]->same = a[i]->index;
        }
        i += order <= 0;
        j += order >= 0;
    }
}
