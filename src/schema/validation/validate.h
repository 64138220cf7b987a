/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Building blocks of the hand-written validation rules.
 *
 * schema_validate() walks an object in the order of its table. It applies the table's constraints
 * and calls the rules that the table names, which live beside it in groups/GROUP. A rule adds its
 * errors to a list and continues, so a client gets all of them at once. Paths, messages and order
 * follow Kubernetes, including its irregularities, because clients and tests compare them.
 *
 * Most helpers take an `object`, its path `at`, and a `field` below it. The field gives both the
 * value to check and the path of the error, and may have up to four keys. `object` may be NULL.
 *
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_VALIDATION_VALIDATE_H
#define SCHEMA_VALIDATION_VALIDATE_H

#include "schema/checked.h"
#include "schema/field/field.h"

#define VALIDATE_KEYS_MAX 4

/* Like PATH_TO, for a field with several keys. */
#define NESTED_PATH(at, field)                                                                     \
    validate_locate((struct location[VALIDATE_KEYS_MAX]){0}, VALIDATE_KEYS_MAX, at, FIELD(field))

/* Build the path of `field` below `at`, using one of the `count` entries of `steps` per key. */
const struct location *validate_locate(
    struct location *steps, size_t count, const struct location *at, field_id field);

/* Like FOR_EACH over `array`, whose path is `at`. It also declares the struct location `path` of
 * each element; `path.index` is the element's position. */
#define FOR_EACH_AT(item, path, array, at)                                                         \
    for (struct location path = location_index(at, 0), *path##_once = &path; path##_once != NULL;  \
         path##_once = NULL)                                                                       \
        for (const struct doc *item##_list = array, *item;                                         \
             item##_list != NULL && item##_list->type == DOC_ARRAY &&                              \
             path.index < item##_list->count && (item = &item##_list->elements[path.index], true); \
             path.index++)

/* FOR_EACH_AT over a list field of `object`, whose path is `at`. `field` has a single key. */
#define FOR_EACH_IN(item, path, object, at, field)                                                 \
    FOR_EACH_AT (item, path, GET_LIST(object, field), PATH_TO(at, field))

/* Report that the field is missing, forbidden or invalid. */
void validate_fail_required(
    struct validation *validation, const struct location *at, field_id field, const char *detail);
void validate_fail_forbidden(
    struct validation *validation, const struct location *at, field_id field, const char *detail);
void validate_fail(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, const char *detail);

/* Like validate_fail(), but a missing string is shown as "" and not as null. */
void validate_fail_text(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, const char *detail);

/* The string field must not be missing or empty. */
void validate_required(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, const char *detail);

/* The field must not be set. */
void validate_unset(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, const char *detail);

/* The string field must have this format. A missing field is checked as "". */
void validate_format(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, enum schema_format format);

/* Check the format unless the field is missing. */
void validate_format_if_set(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, enum schema_format format);

/* Check the format unless the field is missing or empty. */
void validate_format_or_empty(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, enum schema_format format);

/* Report a missing or empty field as required, and check the format of any other. */
void validate_format_required(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, enum schema_format format);

/* The string field must be one of `values`, which ends with NULL. A missing one counts as "". */
void validate_enum(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, const char *const *values);

/* Check the field against `values` unless it is missing. */
void validate_enum_if_set(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, const char *const *values);

/* The string field may have at most `size_max` bytes. */
void validate_length(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, uint32_t size_max);

/* The integer field must be between `min` and `max`, inclusive. A missing one counts as 0. */
void validate_range(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, int64_t min, int64_t max, const char *detail);

/* Each string in the list field must have this format. */
void validate_each_format(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field, enum schema_format format);

/* `item` is the list element at `at`. No earlier element may have the same string in `field`.
 * `seen` indexes the list by that field. */
void validate_unique(struct validation *validation, const struct doc *item,
    const struct location *at, field_id field, struct places *seen);

/* Like validate_unique(), for an element of a list of strings. */
void validate_unique_text(struct validation *validation, const struct doc *item,
    const struct location *at, struct places *seen);

/* No two elements of `list` may be equal in all of `members`, which ends with NULL. */
void validate_unique_by(struct validation *validation, const struct doc *list,
    const struct location *at, const char *const *members);

/* Whether this is an update that changes the field. The path starts at the whole object. */
bool validate_is_changed(const struct validation *validation, field_id field);

/* An update must not change the field. The path starts at the whole object. */
void validate_immutable(struct validation *validation, field_id field);

/* `text`, whose path is `at`, must be one of `values`. */
void validate_choice(struct validation *validation, struct bytes text, const struct location *at,
    const char *const *values);

/* Like validate_choice(), but an empty text is reported as required. */
void validate_required_choice(struct validation *validation, struct bytes text,
    const struct location *at, const char *const *values);

/* The inline checks of the schema tables. `at` is the path of `value`, which may be NULL. */
void validate_max_items(struct validation *validation, const struct doc *value,
    const struct location *at, uint32_t count_max);
void validate_has_items(struct validation *validation, const struct doc *value,
    const struct location *at, const char *detail);
void validate_minimum(struct validation *validation, const struct doc *value,
    const struct location *at, int64_t min, const char *detail);

/* The pod template of a `kind` such as DaemonSet must always restart, and have no deadline. */
void validate_long_running(struct validation *validation, const struct doc *value,
    const struct location *at, const char *kind);

/* Read a non-negative integer or a percentage up to 100%. Returns false after an error. */
bool validate_int_or_percent(struct validation *validation, const struct doc *value,
    const struct location *at, int64_t *out_number);

#endif
