/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that a schema is structural: every value has one type, which no combinator (anyOf, allOf,
 * oneOf, not) changes. */
#include "crd/crd_validate_impl.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/text.h"
#include "cel/regex/cel_regex.h"
#include "schema/field/field.h"

enum level { LEVEL_ROOT, LEVEL_ITEM, LEVEL_FIELD };

/* The amount charged to the pattern budget for a pattern that is too large to compile. */
enum { REFUSED_PATTERN_SIZE = CRD_PATTERN_SIZE_MAX / 20 };

static const char *const combinators[] = {"anyOf", "allOf", "oneOf", "not", NULL};

/* An iterator over the subschemas in anyOf, allOf, oneOf and not. */
struct branches {
    const struct doc *schema;
    const struct location *at;
    unsigned combinator;
    uint32_t next;
    struct location keyword, index;
    const struct location *branch_at;
};

/* Returns NULL after the last branch. */
static const struct doc *next_branch(struct branches *branches)
{
    for (; combinators[branches->combinator] != NULL; branches->combinator++, branches->next = 0) {
        const struct doc *value = tree_at(branches->schema, combinators[branches->combinator]);
        bool is_list = value != NULL && value->type == DOC_ARRAY;

        if (value != NULL && branches->next < (is_list ? value->count : 1)) {
            branches->keyword = location_field(branches->at, combinators[branches->combinator]);
            branches->index = location_index(&branches->keyword, branches->next++);
            branches->branch_at = is_list ? &branches->index : &branches->keyword;
            return is_list ? &value->elements[branches->index.index] : value;
        }
    }
    return NULL;
}

static void check_pattern(
    struct crd_review *review, const struct doc *schema, const struct location *above)
{
    AUTO(cel_regex_destroy) struct cel_regex *regex = NULL;
    const struct location *at = PATH_TO(above, JSONSchemaProps.pattern);
    struct bytes pattern = GET_TEXT(schema, JSONSchemaProps.pattern);
    struct error error = {0};
    enum err err;
    size_t size;

    if (pattern.size == 0 || review->pattern_size > CRD_PATTERN_SIZE_MAX ||
        meter_is_stopped(review->issues->meter)) {
        return;
    }
    err = cel_regex_create(pattern, &regex, &error);
    if (err != ERR_OK) {
        issues_add(review->issues, ISSUE_INVALID, at, GET(schema, JSONSchemaProps.pattern),
            "must be a valid regular expression, but isn't: error parsing regexp: %s", error.text);
        size = err == ERR_TOO_BIG ? REFUSED_PATTERN_SIZE : pattern.size;
    } else {
        size = cel_regex_size(regex);
    }
    review->pattern_size += size;
    if (!meter_add(review->issues->meter, size * CRD_STEPS_PER_INSTRUCTION)) {
        review->issues->err = ERR_CANCELED;
    }
    if (review->pattern_size > CRD_PATTERN_SIZE_MAX) {
        issues_add(review->issues, ISSUE_FORBIDDEN, at, NULL,
            "the compiled patterns exceed the limit of %d instructions", CRD_PATTERN_SIZE_MAX);
    }
}

/* -- Inside combinators ------------------------------------------------------------------------ */

static bool is_only_type(const struct doc *schema, const char *type)
{
    return schema->count == 1 && text_is(GET_TEXT(schema, JSONSchemaProps.type), type);
}

/* anyOf: [{type: integer}, {type: string}] is the only case in which a combinator may name
 * types. */
static bool has_int_or_string(const struct doc *schema)
{
    const struct doc *any_of = GET(schema, JSONSchemaProps.anyOf);

    return tree_count(any_of) == 2 && is_only_type(&any_of->elements[0], "integer") &&
           is_only_type(&any_of->elements[1], "string");
}

static void check_nested(struct crd_review *review, const struct doc *schema, bool may_name_types,
    const struct location *at);

static void check_branches(struct crd_review *review, const struct doc *schema, bool may_name_types,
    bool is_outermost, const struct location *at)
{
    struct branches branches = {.schema = schema, .at = at};
    bool skips_any_of = may_name_types && has_int_or_string(schema);

    for (const struct doc *branch; (branch = next_branch(&branches)) != NULL;) {
        if (!(skips_any_of && text_is(branches.keyword.name, "anyOf"))) {
            check_nested(review, branch, is_outermost && branch == tree_at(schema, "allOf.0"),
                branches.branch_at);
        }
    }
    check_pattern(review, schema, at);
}

/* CRD_DEPTH_MAX bounds the recursion. */
static void check_nested(struct crd_review *review, const struct doc *schema, bool may_name_types,
    const struct location *at)
{
    static const char *const forbidden[][2] = {{"type", "empty"},
        {"additionalProperties", "undefined"}, {"default", "undefined"}, {"title", "empty"},
        {"description", "empty"}, {"nullable", "false"},
        {"x-kubernetes-preserve-unknown-fields", "false"},
        {"x-kubernetes-embedded-resource", "false"}, {"x-kubernetes-int-or-string", "false"},
        {"x-kubernetes-list-map-keys", "empty"}, {"x-kubernetes-list-type", "undefined"},
        {"x-kubernetes-map-type", "undefined"}, {"x-kubernetes-validations", "empty"}};
    const struct doc *items = crd_schema_keyword(schema, FIELD(JSONSchemaProps.items), DOC_OBJECT);
    const struct doc *properties = GET(schema, JSONSchemaProps.properties);
    struct location at_items = location_field(at, "items");
    const struct location *at_properties = PATH_TO(at, JSONSchemaProps.properties);

    check_branches(review, schema, may_name_types, false, at);
    if (items != NULL) {
        check_nested(review, items, false, &at_items);
    }
    for (uint32_t i = 0; i < tree_count(properties); i++) {
        struct location below = location_key(at_properties, doc_key(&properties->members[i]));

        check_nested(review, &properties->members[i].value, false, &below);
        if (text_is(below.name, "metadata")) {
            issues_forbidden(review->issues, &below, "must not be specified in a nested context");
        }
    }
    for (size_t i = 0; i < sizeof forbidden / sizeof forbidden[0]; i++) {
        const struct doc *value = tree_at(schema, forbidden[i][0]);
        struct location below = location_field(at, forbidden[i][0]);

        /* Kubernetes lets "additionalProperties: false" pass here. */
        if (value != NULL && !(text_is(below.name, "additionalProperties") &&
                                 value->type == DOC_BOOL && !value->boolean)) {
            issues_add(review->issues, ISSUE_FORBIDDEN, &below, NULL, "must be %s to be structural",
                forbidden[i][1]);
        }
    }
}

/* Check recursively that every field mentioned in the root's combinators is also declared outside
 * them. */
static void check_declared(struct crd_review *review, const struct doc *nested,
    const struct doc *schema, const struct location *nested_at, const struct location *at)
{
    struct branches branches = {.schema = nested, .at = nested_at};
    const struct doc *items = crd_schema_keyword(nested, FIELD(JSONSchemaProps.items), DOC_OBJECT);
    const struct doc *properties = GET(nested, JSONSchemaProps.properties);
    struct location steps[] = {location_field(nested_at, "items"), location_field(at, "items"),
        location_field(nested_at, KEY_OF(JSONSchemaProps.properties)),
        location_field(at, KEY_OF(JSONSchemaProps.properties))};

    if (schema == NULL) {
        issues_add(review->issues, ISSUE_REQUIRED, at, NULL, "because it is defined in %.*s",
            TEXT_OF(crd_schema_path(review->issues->arena, nested_at)));
        return;
    }
    for (const struct doc *branch; (branch = next_branch(&branches)) != NULL;) {
        check_declared(review, branch, schema, branches.branch_at, at);
    }
    if (nested == schema) {
        return;
    }
    if (items != NULL) {
        check_declared(review, items,
            crd_schema_keyword(schema, FIELD(JSONSchemaProps.items), DOC_OBJECT), &steps[0],
            &steps[1]);
    }
    for (uint32_t i = 0; i < tree_count(properties) && review->issues->count < ISSUES_MAX; i++) {
        struct bytes name = doc_key(&properties->members[i]);
        struct location from = location_key(&steps[2], name), to = location_key(&steps[3], name);

        check_declared(review, &properties->members[i].value,
            doc_get(GET(schema, JSONSchemaProps.properties), name), &from, &to);
    }
}

/* -- Outside combinators ----------------------------------------------------------------------- */

static bool restricts_only_names(const struct doc *metadata)
{
    static const char *const keywords[] = {
        "type", "default", "properties", "example", "externalDocs", NULL};
    static const char *const names[] = {"name", "generateName", NULL};
    const struct doc *properties = GET(metadata, JSONSchemaProps.properties);

    for (uint32_t i = 0; i < metadata->count; i++) {
        if (!schema_list_has(keywords, doc_key(&metadata->members[i]))) {
            return false;
        }
    }
    for (uint32_t i = 0; i < tree_count(properties); i++) {
        if (!schema_list_has(names, doc_key(&properties->members[i]))) {
            return false;
        }
    }
    return true;
}

static void check_resource(
    struct issues *issues, const struct doc *schema, enum level level, const struct location *above)
{
    static const char *const fields[][2] = {
        {"apiVersion", "string"}, {"kind", "string"}, {"metadata", "object"}};
    const struct location *at_properties = PATH_TO(above, JSONSchemaProps.properties);

    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        struct location at = location_key(at_properties, bytes_of_string(fields[i][0]));
        const struct doc *property = doc_get(GET(schema, JSONSchemaProps.properties), at.name);
        struct doc type = doc_string(GET_TEXT(property, JSONSchemaProps.type));

        if (property != NULL && !text_is(doc_bytes(&type), fields[i][1])) {
            issues_add(issues, ISSUE_INVALID, PATH_TO(&at, JSONSchemaProps.type), &type,
                "must be %s", fields[i][1]);
        }
        if (property != NULL && level == LEVEL_ROOT && text_is(at.name, "metadata") &&
            !restricts_only_names(property)) {
            issues_forbidden(issues, &at,
                "must not specify anything other than name and generateName, but metadata is "
                "implicitly specified");
        }
    }
}

static void check_embedded(
    struct issues *issues, const struct doc *schema, const struct location *at)
{
    const struct doc *type = GET(schema, JSONSchemaProps.type);
    struct location below = location_field(at, KEY_OF(JSONSchemaProps.type));

    if (!text_is(GET_TEXT(schema, JSONSchemaProps.type), "object")) {
        issues_add(issues, type == NULL ? ISSUE_REQUIRED : ISSUE_INVALID, &below, type,
            "must be object if x-kubernetes-embedded-resource is true");
    }
    if (HAS(schema, JSONSchemaProps.additionalProperties)) {
        issues_forbidden(issues, PATH_TO(at, JSONSchemaProps.additionalProperties),
            "must not be used if x-kubernetes-embedded-resource is set");
    }
    if (!GET_BOOL(schema, JSONSchemaProps.x_kubernetes_preserve_unknown_fields) &&
        !HAS(schema, JSONSchemaProps.properties)) {
        issues_required(issues, PATH_TO(at, JSONSchemaProps.properties),
            "must not be empty if x-kubernetes-embedded-resource is true without "
            "x-kubernetes-preserve-unknown-fields");
    }
}

static void check_type(
    struct issues *issues, const struct doc *schema, enum level level, const struct location *at)
{
    static const char *const descriptions[] = {[LEVEL_ROOT] = "at the root",
        [LEVEL_ITEM] = "for specified array items",
        [LEVEL_FIELD] = "for specified object fields"};
    static const field_id exclusive[] = {
        FIELD(JSONSchemaProps.x_kubernetes_preserve_unknown_fields),
        FIELD(JSONSchemaProps.x_kubernetes_embedded_resource)};
    bool is_int_or_string = GET_BOOL(schema, JSONSchemaProps.x_kubernetes_int_or_string);
    bool is_typed = is_int_or_string;
    struct bytes type = GET_TEXT(schema, JSONSchemaProps.type);
    struct location below;

    for (size_t i = 0; i < sizeof exclusive / sizeof exclusive[0]; i++) {
        is_typed = is_typed || field_get_bool(schema, exclusive[i]);
        if (is_int_or_string && field_get_bool(schema, exclusive[i])) {
            below = location_field(at, field_key(exclusive[i]));
            issues_invalid(issues, &below, field_get(schema, exclusive[i]),
                "must be false if x-kubernetes-int-or-string is true");
        }
    }
    below = location_field(at, KEY_OF(JSONSchemaProps.type));
    if (type.size == 0 && !is_typed) {
        issues_add(
            issues, ISSUE_REQUIRED, &below, NULL, "must not be empty %s", descriptions[level]);
    } else if (level == LEVEL_ROOT && type.size > 0 && !text_is(type, "object")) {
        issues_invalid_text(issues, &below, type, "must be object at the root");
    }
}

/* CRD_DEPTH_MAX bounds the recursion. */
static void check_node(struct crd_review *review, const struct doc *schema, enum level level,
    const struct location *at)
{
    const struct doc *items = crd_schema_keyword(schema, FIELD(JSONSchemaProps.items), DOC_OBJECT);
    const struct doc *values = GET(schema, JSONSchemaProps.additionalProperties);
    const struct doc *properties = GET(schema, JSONSchemaProps.properties);
    bool is_embedded = GET_BOOL(schema, JSONSchemaProps.x_kubernetes_embedded_resource);
    struct location below = location_field(at, "items");

    if (items != NULL) {
        check_node(review, items, LEVEL_ITEM, &below);
    } else if (text_is(GET_TEXT(schema, JSONSchemaProps.type), "array")) {
        issues_required(review->issues, &below, "must be specified");
    }
    below = location_field(at, KEY_OF(JSONSchemaProps.properties));
    for (uint32_t i = 0; i < tree_count(properties); i++) {
        struct location key = location_key(&below, doc_key(&properties->members[i]));

        check_node(review, &properties->members[i].value, LEVEL_FIELD, &key);
    }
    below = location_field(at, KEY_OF(JSONSchemaProps.additionalProperties));
    if (values != NULL && level == LEVEL_ROOT) {
        issues_forbidden(review->issues, &below, "must not be used at the root");
    }
    if (values != NULL && values->type == DOC_OBJECT) {
        check_node(review, values, LEVEL_FIELD, &below);
    }
    check_branches(review, schema, true, true, at);
    check_type(review->issues, schema, level, at);
    if (is_embedded) {
        check_embedded(review->issues, schema, at);
    }
    if (is_embedded || level == LEVEL_ROOT) {
        check_resource(review->issues, schema, level, at);
    }
}

/* Order field errors by their text, "FIELD: MESSAGE". */
static int compare_issues(const void *a, const void *b)
{
    const struct issue *left = a, *right = b;
    size_t size = left->field.size < right->field.size ? left->field.size : right->field.size;
    int order = memcmp(left->field.base, right->field.base, size);

    if (order == 0) {
        order = (size < left->field.size ? left->field.base[size] : ':') -
                (size < right->field.size ? right->field.base[size] : ':');
    }
    return order != 0 ? order : bytes_compare(left->message, right->message);
}

void crd_validate_structure(
    struct crd_review *review, const struct doc *schema, const struct location *at)
{
    struct issues *issues = review->issues;
    uint32_t first = issues->count;

    check_node(review, schema, LEVEL_ROOT, at);
    check_declared(review, schema, schema, at, at);
    if (issues->count > first) {
        qsort(issues->items + first, issues->count - first, sizeof *issues->items, compare_issues);
    }
}
