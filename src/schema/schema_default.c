/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/schema_default.h"

#include "schema/field/field_index.h"
#include "schema/fill.h"

typedef void (*fill_fn)(struct tree *tree, struct doc *object);

static const fill_fn fills[] = {
    [SCHEMA_FILL_NONE] = NULL,
#define FILL(name) [SCHEMA_FILL_##name] = fill_##name,
#include "schema/rule.def"
};

static void fill_struct(
    struct tree *tree, const struct schema_struct *structure, struct doc *object);

static void fill_fallback(struct tree *tree, const struct schema_field *field, struct doc *object)
{
    struct doc *value = tree_member(object, field->name);

    if (value == NULL) {
        tree_set(tree, object, field->name, *field->fallback);
    } else if (value->type == DOC_STRING && value->count == 0 &&
               (field->flags & SCHEMA_POINTER) == 0) {
        *value = *field->fallback;
    }
}

static void fill_member(
    struct tree *tree, const struct schema_struct *structure, struct doc_member *member)
{
    struct doc *value = &member->value;
    const struct schema_field *field = value->type == DOC_OBJECT || value->type == DOC_ARRAY
                                           ? schema_field_find(structure, doc_key(member))
                                           : NULL;

    if (field == NULL || field->type != SCHEMA_OBJECT ||
        !field_index_of(field->object)->has_defaults) {
        return;
    }
    if (value->type == DOC_OBJECT && field->shape == SCHEMA_ONE) {
        fill_struct(tree, field->object, value);
        return;
    }
    for (uint32_t i = 0; tree->err == ERR_OK && i < value->count; i++) {
        fill_struct(tree, field->object,
            value->type == DOC_ARRAY ? &value->elements[i] : &value->members[i].value);
    }
}

/* Recurses along the structures: SCHEMA_DEPTH_MAX. */
static void fill_struct(
    struct tree *tree, const struct schema_struct *structure, struct doc *object)
{
    if (object->type != DOC_OBJECT || structure->is_recursive) {
        return;
    }
    if (structure->fill != SCHEMA_FILL_NONE) {
        fills[structure->fill](tree, object);
    }
    for (uint64_t left = field_index_of(structure)->defaulted; tree->err == ERR_OK && left != 0;) {
        fill_fallback(tree, &structure->fields[field_index_take(&left)], object);
    }
    for (uint32_t i = 0; tree->err == ERR_OK && i < object->count; i++) {
        fill_member(tree, structure, &object->members[i]);
    }
}

/* -- Custom kinds ------------------------------------------------------------------------------ */

static void default_members(
    struct tree *tree, const struct schema_struct *structure, struct doc *object);

/* A copy, because defaults are set inside it, and because it may outlive the kind. */
static struct doc copy_default(struct tree *tree, const struct schema_field *field)
{
    struct doc copy = doc_null();

    if (tree->err == ERR_OK) {
        tree->err = doc_copy(field->fallback, tree->arena, &copy);
    }
    return copy;
}

/* Recurses along the schema, whose depth crd_compile() limits. */
static void default_value(struct tree *tree, const struct schema_field *field, struct doc *value)
{
    if ((field->flags & SCHEMA_HAS_DEFAULTS) == 0) {
        return;
    }
    if (value->type == DOC_NULL && field->fallback != NULL &&
        (field->flags & SCHEMA_NULLABLE) == 0) {
        *value = copy_default(tree, field);
    }
    if (field->shape == SCHEMA_LIST && value->type == DOC_ARRAY) {
        for (uint32_t i = 0; tree->err == ERR_OK && i < value->count; i++) {
            default_value(tree, field->element, &value->elements[i]);
        }
    } else if (field->shape == SCHEMA_MAP && value->type == DOC_OBJECT) {
        for (uint32_t i = 0; tree->err == ERR_OK && i < value->count; i++) {
            default_value(tree, field->element, &value->members[i].value);
        }
    } else if (field->shape == SCHEMA_ONE && field->element != NULL) {
        default_value(tree, field->element, value); /* The declared schema of metadata. */
    } else if (field->shape == SCHEMA_ONE && field->object != NULL && value->type == DOC_OBJECT) {
        default_members(tree, field->object, value);
    }
}

static void default_members(
    struct tree *tree, const struct schema_struct *structure, struct doc *object)
{
    for (uint16_t i = 0; tree->err == ERR_OK && i < structure->field_count; i++) {
        const struct schema_field *field = &structure->fields[i];
        struct doc *value;

        if ((field->flags & SCHEMA_HAS_DEFAULTS) == 0) {
            continue;
        }
        value = tree_member(object, field->name);
        if (value != NULL) {
            default_value(tree, field, value);
        } else if (field->fallback != NULL) {
            struct doc name = tree_copy_text(tree, bytes_of_string(field->name));
            struct doc copy = copy_default(tree, field);

            if (tree->err == ERR_OK) {
                default_value(tree, field, &copy);
                tree_set_bytes(tree, object, doc_bytes(&name), copy);
            }
        }
    }
}

enum err schema_default(
    const struct schema_struct *structure, struct doc *object, struct arena *arena)
{
    struct tree tree;

    tree_init(&tree, arena);
    if (structure->is_custom) {
        default_members(&tree, structure, object);
    } else {
        fill_struct(&tree, structure, object);
    }
    return tree.err;
}
