/* SPDX-License-Identifier: Apache-2.0 */
/* The schema of a CRD: its limits, the keywords that are not supported, and list and map types. */
#include "crd/crd_validate_impl.h"

#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "crd/crd.h"
#include "schema/field/field.h"
#include "schema/validation/validate.h"

/* A subschema with its field path. */
struct cursor {
    const struct doc *schema;
    const struct location *at;
    unsigned depth;
    bool is_in_metadata;     /* In apiVersion, kind or metadata of a resource. */
    const char *no_defaults; /* The reason why defaults are forbidden here, or NULL. */
};

typedef void (*visit_fn)(struct crd_review *review, struct cursor cursor, void *context);

static const char *const resource_fields[] = {"apiVersion", "kind", "metadata", NULL};

/* -- Subschemas -------------------------------------------------------------------------------- */

static void visit_properties(struct crd_review *review, struct cursor cursor, const char *keyword,
    visit_fn visit, void *context)
{
    static const char *const reasons[] = {
        "in top-level apiVersion", "in top-level kind", "in top-level metadata"};
    const struct doc *map = tree_at(cursor.schema, keyword);
    bool is_resource = strcmp(keyword, "properties") == 0 &&
                       (cursor.depth == 0 ||
                           GET_BOOL(cursor.schema, JSONSchemaProps.x_kubernetes_embedded_resource));
    struct location at = location_field(cursor.at, keyword);

    for (uint32_t i = 0; i < tree_count(map); i++) {
        struct location key = location_key(&at, doc_key(&map->members[i]));
        struct cursor child = {&map->members[i].value, &key, cursor.depth + 1,
            cursor.is_in_metadata, cursor.no_defaults};

        for (size_t k = 0; is_resource && resource_fields[k] != NULL; k++) {
            if (text_is(key.name, resource_fields[k])) {
                child.is_in_metadata = true;
                child.no_defaults = cursor.depth == 0 ? reasons[k] : child.no_defaults;
            }
        }
        if (child.schema->type == DOC_OBJECT) {
            visit(review, child, context);
        }
    }
}

/* The value of `keyword` is a schema or a list of schemas. */
static void visit_keyword(struct crd_review *review, struct cursor cursor, const char *keyword,
    visit_fn visit, void *context)
{
    const struct doc *value = tree_at(cursor.schema, keyword);
    struct location at = location_field(cursor.at, keyword);

    if (value == NULL) {
        return;
    }
    cursor.depth++;
    if (cursor.is_in_metadata && strcmp(keyword, "additionalProperties") == 0) {
        cursor.no_defaults = "inside additionalProperties applying to object metadata";
    }
    FOR_EACH_AT (item, index, value, &at) {
        cursor.schema = item;
        cursor.at = &index;
        visit(review, cursor, context);
    }
    if (value->type == DOC_OBJECT) {
        cursor.schema = value;
        cursor.at = &at;
        visit(review, cursor, context);
    }
}

static void visit_children(
    struct crd_review *review, struct cursor cursor, visit_fn visit, void *context)
{
    visit_keyword(review, cursor, "additionalProperties", visit, context);
    visit_properties(review, cursor, "properties", visit, context);
    visit_keyword(review, cursor, "not", visit, context);
    visit_keyword(review, cursor, "allOf", visit, context);
    visit_keyword(review, cursor, "oneOf", visit, context);
    visit_keyword(review, cursor, "anyOf", visit, context);
    visit_properties(review, cursor, "definitions", visit, context);
    visit_keyword(review, cursor, "items", visit, context);
    visit_properties(review, cursor, "dependencies", visit, context);
}

/* -- Limits ------------------------------------------------------------------------------------ */

static const char *const unsupported[] = {
    "id", "additionalItems", "patternProperties", "definitions", "dependencies", "$ref", NULL};

struct survey {
    bool is_too_big;
    bool has_unsupported; /* If set, the rules for structural schemas are not checked. */
    bool has_dialect;     /* The $schema keyword is present. */
};

static void report_limit(struct crd_review *review, struct survey *survey,
    const struct location *at, int limit, const char *unit)
{
    issues_add(
        review->issues, ISSUE_FORBIDDEN, at, NULL, "exceeds the limit of %d %s", limit, unit);
    survey->is_too_big = true;
}

/* CRD_DEPTH_MAX bounds the recursion. */
static void measure(struct crd_review *review, struct cursor cursor, void *context)
{
    const struct doc *preserves =
        GET(cursor.schema, JSONSchemaProps.x_kubernetes_preserve_unknown_fields);
    struct survey *survey = context;

    if (survey->is_too_big) {
        return;
    }
    review->rules += GET_COUNT(cursor.schema, JSONSchemaProps.x_kubernetes_validations);
    if (cursor.depth >= CRD_DEPTH_MAX) {
        report_limit(review, survey, cursor.at, CRD_DEPTH_MAX, "nested schemas");
    } else if (++review->nodes > CRD_NODES_MAX) {
        report_limit(review, survey, cursor.at, CRD_NODES_MAX, "schemas in a definition");
    } else if (review->rules > CRD_RULES_MAX) {
        report_limit(review, survey, cursor.at, CRD_RULES_MAX, "rules in a definition");
    } else if (GET_COUNT(cursor.schema, JSONSchemaProps.properties) > CRD_PROPERTIES_MAX) {
        report_limit(review, survey, cursor.at, CRD_PROPERTIES_MAX, "properties");
    }
    for (uint32_t i = 0; i < cursor.schema->count; i++) {
        struct bytes key = doc_key(&cursor.schema->members[i]);

        survey->has_unsupported |= schema_list_has(unsupported, key);
        survey->has_dialect |= text_is(key, "$schema");
    }
    survey->has_unsupported |=
        (preserves != NULL && !preserves->boolean) ||
        tree_count(crd_schema_keyword(cursor.schema, FIELD(JSONSchemaProps.items), DOC_ARRAY)) > 0;
    visit_children(review, cursor, measure, survey);
}

/* -- Keywords ---------------------------------------------------------------------------------- */

static void forbid(
    struct issues *issues, struct cursor cursor, field_id keyword, const char *detail)
{
    struct location at = location_field(cursor.at, field_key(keyword));

    issues_forbidden(issues, &at, detail);
}

/* Report the keyword if it is set to anything but one of `values`. */
static void check_choice(
    struct issues *issues, struct cursor cursor, field_id keyword, const char *const *values)
{
    const struct doc *value = field_get(cursor.schema, keyword);
    struct location at = location_field(cursor.at, field_key(keyword));

    if (value != NULL && !schema_list_has(values, doc_bytes(value))) {
        issues_unsupported(issues, &at, doc_bytes(value), values);
    }
}

/* Report an error and return false unless the keyword has the value `expected`. */
static bool require_value(struct issues *issues, struct cursor cursor, field_id keyword,
    const char *expected, const char *condition)
{
    const struct doc *value = field_get(cursor.schema, keyword);
    struct location at = location_field(cursor.at, field_key(keyword));

    if (value != NULL && text_is(doc_bytes(value), expected)) {
        return true;
    }
    issues_add(issues, value == NULL ? ISSUE_REQUIRED : ISSUE_INVALID, &at, value,
        "must be %s if %s", expected, condition);
    return false;
}

/* Reject property names that contain NUL, because a compiled schema stores them as C strings. */
static void check_property_names(struct issues *issues, struct cursor cursor)
{
    const struct doc *properties = GET(cursor.schema, JSONSchemaProps.properties);

    for (uint32_t i = 0; i < tree_count(properties); i++) {
        struct bytes name = doc_key(&properties->members[i]);

        if (name.size > 0 && memchr(name.base, '\0', name.size) != NULL) {
            forbid(issues, cursor, FIELD(JSONSchemaProps.properties),
                "a property name must not contain U+0000");
        }
    }
}

static void check_supported(struct issues *issues, struct cursor cursor)
{
    static const char *const types[] = {
        "array", "boolean", "integer", "number", "object", "string", NULL};
    const struct doc *values = GET(cursor.schema, JSONSchemaProps.additionalProperties);
    struct location at = location_field(cursor.at, KEY_OF(JSONSchemaProps.default_));

    check_choice(issues, cursor, FIELD(JSONSchemaProps.type), types);
    if (cursor.no_defaults != NULL && HAS(cursor.schema, JSONSchemaProps.default_)) {
        issues_add(issues, ISSUE_FORBIDDEN, &at, NULL, "must not be set %s", cursor.no_defaults);
    }
    for (const char *const *keyword = unsupported; *keyword != NULL; keyword++) {
        if (tree_at(cursor.schema, *keyword) != NULL) {
            at = location_field(cursor.at, *keyword);
            issues_add(issues, ISSUE_FORBIDDEN, &at, NULL, "%s is not supported", *keyword);
        }
    }
    if (text_is(GET_TEXT(cursor.schema, JSONSchemaProps.type), "null")) {
        forbid(issues, cursor, FIELD(JSONSchemaProps.type),
            "type cannot be set to null, use nullable as an alternative");
    }
    if (tree_count(crd_schema_keyword(cursor.schema, FIELD(JSONSchemaProps.items), DOC_ARRAY)) >
        0) {
        forbid(issues, cursor, FIELD(JSONSchemaProps.items),
            "items must be a schema object and not an array");
    }
    if (cursor.is_in_metadata &&
        GET_BOOL(cursor.schema, JSONSchemaProps.x_kubernetes_embedded_resource)) {
        forbid(issues, cursor, FIELD(JSONSchemaProps.x_kubernetes_embedded_resource),
            "must not be used inside of resource meta");
    }
    if (GET_BOOL(cursor.schema, JSONSchemaProps.uniqueItems)) {
        forbid(issues, cursor, FIELD(JSONSchemaProps.uniqueItems),
            "uniqueItems cannot be set to true since the runtime complexity becomes quadratic");
    }
    if (values != NULL && HAS(cursor.schema, JSONSchemaProps.properties) &&
        !tree_is_true(cursor.schema, "additionalProperties")) {
        forbid(issues, cursor, FIELD(JSONSchemaProps.additionalProperties),
            "additionalProperties and properties are mutual exclusive");
    }
    check_property_names(issues, cursor);
}

/* -- List and map types ------------------------------------------------------------------------ */

static void check_set_items(struct issues *issues, struct cursor items)
{
    struct bytes type = GET_TEXT(items.schema, JSONSchemaProps.type);
    const char *keyword =
        text_is(type, "array") ? "x-kubernetes-list-type" : "x-kubernetes-map-type";
    struct location at = location_field(items.at, keyword);
    const struct doc *value = tree_at(items.schema, keyword);

    if ((text_is(type, "object") || (text_is(type, "array") && value != NULL)) &&
        !text_is(tree_text(items.schema, keyword), "atomic")) {
        issues_invalid(
            issues, &at, value, "must be atomic as item of a list with x-kubernetes-list-type=set");
    }
}

static void check_map_key(
    struct issues *issues, struct cursor items, struct bytes name, bool is_required)
{
    const struct doc *property = doc_get(GET(items.schema, JSONSchemaProps.properties), name);
    const struct location *at_properties = PATH_TO(items.at, JSONSchemaProps.properties);
    struct location at_key = location_key(at_properties, name);
    struct bytes type = GET_TEXT(property, JSONSchemaProps.type);

    if (text_is(type, "array") || text_is(type, "object")) {
        issues_invalid_text(issues, PATH_TO(&at_key, JSONSchemaProps.type), type,
            "must be a scalar type if parent array's x-kubernetes-list-type is map");
    }
    if (!is_required && !HAS(property, JSONSchemaProps.default_)) {
        issues_required(issues, PATH_TO(&at_key, JSONSchemaProps.default_),
            "this property is in x-kubernetes-list-map-keys, so it must have a default or be a "
            "required property");
    }
    if (GET_BOOL(property, JSONSchemaProps.nullable)) {
        issues_forbidden(issues, PATH_TO(&at_key, JSONSchemaProps.nullable),
            "this property is in x-kubernetes-list-map-keys, so it cannot be nullable");
    }
}

static void check_map_list(struct crd_review *review, struct cursor cursor, struct cursor items)
{
    struct issues *issues = review->issues;
    const struct doc *keys = GET(cursor.schema, JSONSchemaProps.x_kubernetes_list_map_keys);
    struct location at = location_field(cursor.at, "x-kubernetes-list-map-keys");
    struct places seen = places_of_strings(&review->defaults.tree, keys);
    struct places required =
        places_of_strings(&review->defaults.tree, GET(items.schema, JSONSchemaProps.required));

    if (keys == NULL) {
        issues_required(issues, &at, "must not be empty if x-kubernetes-list-type is map");
    }
    if (items.schema == NULL) {
        issues_required(issues, items.at, "must have a schema if x-kubernetes-list-type is map");
        return;
    }
    if (!text_is(GET_TEXT(items.schema, JSONSchemaProps.type), "object")) {
        issues_invalid_text(issues, PATH_TO(items.at, JSONSchemaProps.type),
            GET_TEXT(items.schema, JSONSchemaProps.type),
            "must be object if parent array's x-kubernetes-list-type is map");
        return;
    }
    for (uint32_t i = 0; i < tree_count(keys); i++) {
        struct bytes name = doc_bytes(&keys->elements[i]);

        if (doc_get(GET(items.schema, JSONSchemaProps.properties), name) == NULL) {
            issues_invalid(issues, &at, keys, "entries must all be names of item properties");
        } else {
            check_map_key(issues, items, name, places_first(&required, name) != PLACES_NONE);
        }
        if (places_first(&seen, name) < i) {
            issues_invalid(issues, &at, keys, "must not contain duplicate entries");
        }
    }
}

static void check_topology(struct crd_review *review, struct cursor cursor)
{
    static const char *const map_types[] = {"atomic", "granular", NULL};
    static const char *const list_types[] = {"atomic", "set", "map", NULL};
    struct issues *issues = review->issues;
    struct bytes type = GET_TEXT(cursor.schema, JSONSchemaProps.x_kubernetes_list_type);
    struct location at_items = location_field(cursor.at, "items");
    struct cursor items = {
        crd_schema_keyword(cursor.schema, FIELD(JSONSchemaProps.items), DOC_OBJECT), &at_items};

    if (HAS(cursor.schema, JSONSchemaProps.x_kubernetes_map_type)) {
        (void)require_value(issues, cursor, FIELD(JSONSchemaProps.type), "object",
            "x-kubernetes-map-type is specified");
        check_choice(issues, cursor, FIELD(JSONSchemaProps.x_kubernetes_map_type), map_types);
    }
    if (HAS(cursor.schema, JSONSchemaProps.x_kubernetes_list_type) &&
        require_value(issues, cursor, FIELD(JSONSchemaProps.type), "array",
            "x-kubernetes-list-type is specified") &&
        text_is(type, "set")) {
        check_set_items(issues, items);
    }
    check_choice(issues, cursor, FIELD(JSONSchemaProps.x_kubernetes_list_type), list_types);
    if (HAS(cursor.schema, JSONSchemaProps.x_kubernetes_list_map_keys)) {
        (void)require_value(issues, cursor, FIELD(JSONSchemaProps.x_kubernetes_list_type), "map",
            "x-kubernetes-list-map-keys is non-empty");
    }
    if (text_is(type, "map")) {
        check_map_list(review, cursor, items);
    }
    if ((text_is(type, "set") || text_is(type, "map")) &&
        GET_BOOL(items.schema, JSONSchemaProps.nullable)) {
        issues_add(issues, ISSUE_FORBIDDEN, PATH_TO(&at_items, JSONSchemaProps.nullable), NULL,
            "cannot be nullable when x-kubernetes-list-type is %.*s", TEXT_OF(type));
    }
}

/* -- The fields of rules ----------------------------------------------------------------------- */

static bool has_line_break(struct bytes text)
{
    return text.size > 0 && (memchr(text.base, '\n', text.size) != NULL ||
                                memchr(text.base, '\r', text.size) != NULL);
}

static bool is_blank(struct bytes text)
{
    return text.size > 0 && crd_schema_trim(text).size == 0;
}

static void check_field_path(struct issues *issues, const struct doc *schema, struct cursor rule)
{
    struct bytes path = GET_TEXT(rule.schema, ValidationRule.fieldPath), followed;
    const struct location *at = PATH_TO(rule.at, ValidationRule.fieldPath);

    if (is_blank(path)) {
        issues_invalid_text(issues, at, path, "must be non-empty if specified");
    }
    if (has_line_break(path)) {
        issues_invalid_text(issues, at, path, "must not contain line breaks");
    }
    if (path.size > 0 && crd_schema_follow(schema, path, issues->arena, &followed) == NULL) {
        issues_invalid_text(issues, at, path, "must be a valid path");
    }
}

static void check_rule(struct issues *issues, const struct doc *schema, struct cursor rule)
{
    static const char *const reasons[] = {"FieldValueDuplicate", "FieldValueForbidden",
        "FieldValueInvalid", "FieldValueRequired", NULL};
    struct bytes expression = crd_schema_trim(GET_TEXT(rule.schema, ValidationRule.rule));
    struct bytes message = GET_TEXT(rule.schema, ValidationRule.message);
    struct location at = location_field(rule.at, expression.size == 0 ? "rule" : "message");

    if (expression.size == 0) {
        issues_required(issues, &at, "rule is not specified");
    } else if (is_blank(message)) {
        issues_invalid_text(issues, &at, message, "must be non-empty if specified");
    } else if (has_line_break(crd_schema_trim(message))) {
        issues_invalid_text(issues, &at, message, "must not contain line breaks");
    } else if (has_line_break(expression) && message.size == 0) {
        issues_required(issues, &at, "message must be specified if rule contains line breaks");
    }
    if (is_blank(GET_TEXT(rule.schema, ValidationRule.messageExpression))) {
        at = location_field(rule.at, KEY_OF(ValidationRule.messageExpression));
        issues_required(issues, &at, "messageExpression must be non-empty if specified");
    }
    check_choice(issues, rule, FIELD(ValidationRule.reason), reasons);
    check_field_path(issues, schema, rule);
}

/* measure() has checked the depth, which bounds the recursion. */
static void check_keywords(struct crd_review *review, struct cursor cursor, void *context)
{
    const struct doc *preserves =
        GET(cursor.schema, JSONSchemaProps.x_kubernetes_preserve_unknown_fields);
    struct location at = location_field(cursor.at, "x-kubernetes-preserve-unknown-fields");

    CHECK(cursor.depth < CRD_DEPTH_MAX);
    check_supported(review->issues, cursor);
    visit_children(review, cursor, check_keywords, context);
    if (preserves != NULL && !preserves->boolean) {
        issues_invalid(review->issues, &at, preserves, "must be true or undefined");
    }
    check_topology(review, cursor);
    FOR_EACH_IN (rule, index, cursor.schema, cursor.at, JSONSchemaProps.x_kubernetes_validations) {
        check_rule(review->issues, cursor.schema, (struct cursor){rule, &index});
    }
}

/* -- The root ---------------------------------------------------------------------------------- */

/* Restrict the root keywords of a CRD with the status subresource. The status is validated against
 * its own subschema, so the root may not constrain it in other ways. */
static void check_root_with_status(struct issues *issues, struct cursor root)
{
    static const char *const allowed[] = {"description", "type", "format", "title", "maximum",
        "exclusiveMaximum", "minimum", "exclusiveMinimum", "maxLength", "minLength", "pattern",
        "maxItems", "minItems", "uniqueItems", "multipleOf", "required", "items", "properties",
        "externalDocs", "example", "x-kubernetes-preserve-unknown-fields",
        "x-kubernetes-validations", NULL};
    struct bytes type = GET_TEXT(root.schema, JSONSchemaProps.type);

    if (type.size > 0 && !text_is(type, "object")) {
        issues_invalid_text(issues, PATH_TO(root.at, JSONSchemaProps.type), type,
            "only \"object\" is allowed as the type at the root of the schema if the status "
            "subresource is enabled");
        return;
    }
    for (uint32_t i = 0; i < root.schema->count; i++) {
        struct bytes keyword = doc_key(&root.schema->members[i]);

        if (!schema_list_has(allowed, keyword)) {
            issues_invalid_text(issues, root.at, keyword,
                "only [Description Type Format Title Maximum ExclusiveMaximum Minimum "
                "ExclusiveMinimum MaxLength MinLength Pattern MaxItems MinItems UniqueItems "
                "MultipleOf Required Items Properties ExternalDocs Example XPreserveUnknownFields "
                "XValidations] fields are allowed at the root of the schema if the status "
                "subresource is enabled");
            return;
        }
    }
}

void crd_validate_schema(
    struct crd_review *review, const struct doc *schema, bool has_status, const struct location *at)
{
    AUTO(crd_schema_destroy) struct crd_schema *compiled = NULL;
    struct issues *issues = review->issues;
    struct cursor root = {.schema = schema, .at = at};
    struct survey survey = {0};
    uint32_t count;

    measure(review, root, &survey);
    if (survey.is_too_big) {
        return;
    }
    if (has_status) {
        check_root_with_status(issues, root);
    }
    if (GET_BOOL(schema, JSONSchemaProps.nullable)) {
        forbid(
            issues, root, FIELD(JSONSchemaProps.nullable), "nullable cannot be true at the root");
    }
    count = issues->count;
    if (!survey.has_unsupported && !survey.has_dialect) {
        crd_validate_structure(review, schema, at);
        if (issues->count == count && issues->err == ERR_OK) {
            issues->err = crd_schema_borrow(schema, &compiled);
        }
    }
    if (compiled != NULL) {
        crd_validate_defaults(review, &compiled->root, at);
    }
    check_keywords(review, root, NULL);
    if (issues->count == count && survey.has_dialect) {
        issues_invalid_text(
            issues, at, bytes_of_string(""), "OpenAPIV3Schema 'schema' is not supported");
    } else if (issues->count == count && count < ISSUES_MAX && compiled != NULL) {
        crd_validate_rules(review, &compiled->root, at);
    }
}
