/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/validation/validate.h"

#include "base/check.h"
#include "schema/field/field_impl.h"

const struct location *validate_locate(
    struct location *steps, size_t count, const struct location *at, field_id field)
{
    field_id parent = field_steps[field].parent;

    CHECK(count > 0);
    return field_locate(
        steps, parent == 0 ? at : validate_locate(steps + 1, count - 1, at, parent), field);
}

#define LOCATE(at, field)                                                                          \
    validate_locate((struct location[VALIDATE_KEYS_MAX]){0}, VALIDATE_KEYS_MAX, at, field)

void validate_fail_required(
    struct validation *validation, const struct location *at, field_id field, const char *detail)
{
    issues_required(validation->issues, LOCATE(at, field), detail);
}

void validate_fail_forbidden(
    struct validation *validation, const struct location *at, field_id field, const char *detail)
{
    issues_forbidden(validation->issues, LOCATE(at, field), detail);
}

void validate_fail(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, const char *detail)
{
    issues_invalid(validation->issues, LOCATE(at, field), field_get(object, field), detail);
}

void validate_fail_text(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, const char *detail)
{
    issues_invalid_text(
        validation->issues, LOCATE(at, field), field_get_text(object, field), detail);
}

void validate_required(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, const char *detail)
{
    if (field_get_text(object, field).size == 0) {
        validate_fail_required(validation, at, field, detail);
    }
}

void validate_unset(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, const char *detail)
{
    if (field_get(object, field) != NULL) {
        validate_fail_forbidden(validation, at, field, detail);
    }
}

void validate_format(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, enum schema_format format)
{
    checked_syntax(validation, format, field_get_text(object, field), LOCATE(at, field));
}

void validate_format_if_set(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, enum schema_format format)
{
    if (field_get(object, field) != NULL) {
        validate_format(validation, object, at, field, format);
    }
}

void validate_format_or_empty(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, enum schema_format format)
{
    if (field_get_text(object, field).size > 0) {
        validate_format(validation, object, at, field, format);
    }
}

void validate_format_required(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, enum schema_format format)
{
    validate_required(validation, object, at, field, "");
    validate_format_or_empty(validation, object, at, field, format);
}

void validate_enum(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, const char *const *values)
{
    validate_choice(validation, field_get_text(object, field), LOCATE(at, field), values);
}

void validate_enum_if_set(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, const char *const *values)
{
    if (field_get(object, field) != NULL) {
        validate_enum(validation, object, at, field, values);
    }
}

void validate_length(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, uint32_t size_max)
{
    if (field_get_text(object, field).size > size_max) {
        issues_too_long(validation->issues, LOCATE(at, field), size_max);
    }
}

void validate_range(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, int64_t min, int64_t max, const char *detail)
{
    struct doc number = doc_int(field_get_int(object, field));

    if (number.integer < min || number.integer > max) {
        issues_invalid(validation->issues, LOCATE(at, field), &number, detail);
    }
}

void validate_each_format(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, enum schema_format format)
{
    FOR_EACH_AT (item, element, field_get(object, field), LOCATE(at, field)) {
        checked_syntax(validation, format, doc_bytes(item), &element);
    }
}

void validate_unique(struct validation *validation, const struct doc *item,
    const struct location *at, field_id field, struct places *seen)
{
    struct doc text = doc_string(field_get_text(item, field));

    if (places_first(seen, doc_bytes(&text)) < at->index) {
        issues_duplicate(validation->issues, LOCATE(at, field), &text);
    }
}

void validate_unique_text(struct validation *validation, const struct doc *item,
    const struct location *at, struct places *seen)
{
    if (places_first(seen, doc_bytes(item)) < at->index) {
        issues_duplicate(validation->issues, at, item);
    }
}

void validate_unique_by(struct validation *validation, const struct doc *list,
    const struct location *at, const char *const *members)
{
    struct places seen = places_of_members(&validation->tree, list, members);

    FOR_EACH_AT (item, element, list, at) {
        if (element.index > 0 &&
            places_first(&seen, places_key_of(&validation->tree, item, members)) < element.index) {
            issues_duplicate(validation->issues, &element, item);
        }
    }
}

bool validate_is_changed(const struct validation *validation, field_id field)
{
    return validation->old != NULL &&
           !doc_is_equal(field_get(validation->object, field), field_get(validation->old, field));
}

void validate_immutable(struct validation *validation, field_id field)
{
    if (validate_is_changed(validation, field)) {
        validate_fail(validation, validation->object, NULL, field, "field is immutable");
    }
}

void validate_choice(struct validation *validation, struct bytes text, const struct location *at,
    const char *const *values)
{
    if (!schema_list_has(values, text)) {
        issues_unsupported(validation->issues, at, text, values);
    }
}

void validate_required_choice(struct validation *validation, struct bytes text,
    const struct location *at, const char *const *values)
{
    if (text.size == 0) {
        issues_required(validation->issues, at, "");
    } else {
        validate_choice(validation, text, at, values);
    }
}

void validate_max_items(struct validation *validation, const struct doc *value,
    const struct location *at, uint32_t count_max)
{
    if (tree_count(value) > count_max) {
        issues_too_many(validation->issues, at, value->count, count_max);
    }
}

void validate_has_items(struct validation *validation, const struct doc *value,
    const struct location *at, const char *detail)
{
    if (tree_count(value) == 0) {
        issues_required(validation->issues, at, detail);
    }
}

void validate_minimum(struct validation *validation, const struct doc *value,
    const struct location *at, int64_t min, const char *detail)
{
    if (value != NULL && value->type == DOC_INT && value->integer < min) {
        issues_invalid(validation->issues, at, value, detail);
    }
}

void validate_long_running(struct validation *validation, const struct doc *value,
    const struct location *at, const char *kind)
{
    static const char *const policies[] = {"Always", NULL};
    field_id deadline = FIELD(PodTemplateSpec.spec.activeDeadlineSeconds);

    if (GET_TEXT(value, PodTemplateSpec.spec.restartPolicy).size > 0) {
        validate_enum(validation, value, at, FIELD(PodTemplateSpec.spec.restartPolicy), policies);
    }
    if (field_get(value, deadline) != NULL) {
        issues_add(validation->issues, ISSUE_FORBIDDEN, LOCATE(at, deadline), NULL,
            "activeDeadlineSeconds in %s is not Supported", kind);
    }
}

bool validate_int_or_percent(struct validation *validation, const struct doc *value,
    const struct location *at, int64_t *out_number)
{
    bool is_percent;
    bool is_valid = checked_share(validation, value, at, out_number, &is_percent);

    if (is_valid && is_percent && *out_number > 100) {
        issues_invalid(validation->issues, at, value, "must not be greater than 100%");
        return false;
    }
    return is_valid;
}
