/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/schema_validate.h"

#include <stdio.h>

#include "base/check.h"
#include "schema/checked.h"
#include "schema/tree.h"

typedef void (*checked_fn)(
    struct validation *validation, const struct doc *value, const struct location *at);

static const checked_fn checks[] = {
    [SCHEMA_CHECK_NONE] = NULL,
#define CHECKED(name) [SCHEMA_CHECK_##name] = checked_##name,
#include "schema/rule.def"
};

static void validate_struct(struct validation *validation, const struct schema_struct *structure,
    const struct doc *object, const struct location *at);

static void validate(struct validation *validation, const struct schema_struct *structure,
    const struct doc *object, const struct location *at)
{
    struct issues *issues = validation->issues;

    tree_init(&validation->tree, issues->arena);
    validate_struct(validation, structure, object, at);
    issues->err = issues->err == ERR_OK ? validation->tree.err : issues->err;
}

static void check_bounds(struct validation *validation, const struct schema_field *field,
    const struct doc *value, const struct location *at)
{
    bool is_low = (field->flags & SCHEMA_HAS_MIN) != 0 && value->integer < field->min;
    bool is_high = (field->flags & SCHEMA_HAS_MAX) != 0 && value->integer > field->max;
    char detail[96];

    if (value->type != DOC_INT || (!is_low && !is_high)) {
        return;
    }
    if ((field->flags & SCHEMA_HAS_MAX) == 0 && field->min == 1) {
        (void)snprintf(detail, sizeof detail, "must be greater than 0");
    } else if ((field->flags & SCHEMA_HAS_MAX) == 0) {
        (void)snprintf(
            detail, sizeof detail, "must be greater than or equal to %lld", (long long)field->min);
    } else {
        (void)snprintf(detail, sizeof detail, "must be between %lld and %lld, inclusive",
            (long long)field->min, (long long)field->max);
    }
    issues_invalid(validation->issues, at, value, detail);
}

static void check_one(struct validation *validation, const struct schema_field *field,
    const struct doc *value, const struct location *at)
{
    if (field->type == SCHEMA_OBJECT) {
        validate_struct(validation, field->object, value, at);
        return;
    }
    check_bounds(validation, field, value, at);
    if (value->type != DOC_STRING) {
        return;
    }
    if (field->values != NULL && !schema_list_has(field->values, doc_bytes(value))) {
        issues_unsupported(validation->issues, at, doc_bytes(value), field->values);
    }
    if (field->format != SCHEMA_FORMAT_NONE) {
        checked_syntax(validation, field->format, doc_bytes(value), at);
    }
}

static void check_value(struct validation *validation, const struct schema_field *field,
    const struct doc *value, const struct location *at)
{
    if (field->shape == SCHEMA_ONE) {
        check_one(validation, field, value, at);
    } else if (value->type == DOC_ARRAY) {
        for (uint32_t i = 0; i < value->count; i++) {
            struct location below = location_index(at, i);

            check_one(validation, field, &value->elements[i], &below);
        }
    } else if (value->type == DOC_OBJECT) {
        for (uint32_t i = 0; i < value->count; i++) {
            struct location below = location_key(at, doc_key(&value->members[i]));

            check_one(validation, field, &value->members[i].value, &below);
        }
    }
}

/* Missing, or empty where an empty one says nothing. */
static bool is_missing(const struct schema_field *field, const struct doc *value)
{
    return value == NULL || value->type == DOC_NULL ||
           (value->count == 0 && (value->type == DOC_STRING || value->type == DOC_ARRAY ||
                                     (value->type == DOC_OBJECT && field->shape == SCHEMA_MAP)));
}

static void validate_field(struct validation *validation, const struct schema_field *field,
    const struct doc *object, const struct location *at)
{
    const struct doc *value = doc_get(object, bytes_of_string(field->name));

    if (is_missing(field, value) && (field->flags & SCHEMA_NEEDED) != 0) {
        issues_required(validation->issues, at, field->needed_detail);
        value = NULL;
    }
    if (value == NULL || value->type == DOC_NULL) {
        value = NULL;
    } else if (!(is_missing(field, value) && field->values == NULL)) {
        check_value(validation, field, value, at);
    }
    if (field->check != SCHEMA_CHECK_NONE) {
        checks[field->check](validation, value, at);
    }
}

/* Recurses along the structures: SCHEMA_DEPTH_MAX. */
static void validate_struct(struct validation *validation, const struct schema_struct *structure,
    const struct doc *object, const struct location *at)
{
    if (object->type != DOC_OBJECT || structure->is_recursive) {
        return;
    }
    for (uint16_t i = 0; i < structure->field_count; i++) {
        struct location below = location_field(at, structure->fields[i].name);

        validate_field(validation, &structure->fields[i], object, &below);
    }
    if (structure->check != SCHEMA_CHECK_NONE) {
        checks[structure->check](validation, object, at);
    }
}

void schema_validate(const struct schema_kind *kind, const struct doc *object,
    const struct doc *old, struct issues *issues)
{
    struct validation validation = {.issues = issues, .kind = kind, .object = object, .old = old};
    const struct doc *metadata = tree_at(object, "metadata");
    struct location at = location_field(NULL, "metadata");

    if (kind->custom == NULL) {
        validate(&validation, kind->object, object, NULL);
        return;
    }
    if (metadata != NULL) {
        validate(&validation, schema_field_at(kind->object, "metadata")->object, metadata, &at);
    }
    kind->custom->validate(kind, object, old, issues);
}

void schema_validate_part(const struct schema_struct *structure, const struct doc *object,
    const struct location *at, struct issues *issues)
{
    struct validation validation = {.issues = issues, .object = object};

    validate(&validation, structure, object, at);
}
