/* SPDX-License-Identifier: Apache-2.0 */
/* The defaults in the schema of a CRD. */
#include "crd/crd_validate_impl.h"

#include "base/auto.h"
#include "base/text.h"
#include "crd/crd.h"
#include "crd/crd_fields.h"
#include "schema/field/field.h"
#include "schema/schema_decode.h"
#include "schema/schema_default.h"
#include "schema/schema_validate.h"

enum { MEMORY_MAX = 256 << 20 };

/* A schema in its two compiled forms. */
struct cursor {
    struct crd_node *node;
    const struct schema_field *field;
    const struct location *at;
};

/* Decode a default value, and report any unknown fields outside metadata. Returns false if it
 * cannot be decoded. */
static bool decode(
    struct issues *issues, struct cursor cursor, const struct doc *given, struct doc *out_value)
{
    struct error error = {0};
    struct issues unknown;
    bool is_metadata = cursor.field->object != NULL && !cursor.field->object->is_custom;
    enum err err;

    issues_init(&unknown, issues->arena);
    err = schema_decode_value(cursor.field, given, issues->arena, out_value, &unknown, &error);
    if (err == ERR_MALFORMED) {
        issues_add(issues, ISSUE_INVALID, cursor.at, given, "must result in valid metadata: %s",
            error.text);
    } else if (err != ERR_OK) {
        issues->err = err;
    }
    for (uint32_t i = 0; err == ERR_OK && !is_metadata && i < unknown.count; i++) {
        struct bytes path = unknown.items[i].field;

        if ((cursor.node->features & CRD_HAS_RESOURCES) == 0 ||
            memmem(path.base, path.size, "metadata.", strlen("metadata.")) == NULL) {
            issues_invalid(issues, cursor.at, given, "must not have unknown fields");
            break;
        }
    }
    return err == ERR_OK;
}

/* Whether a default can be validated against this schema. It cannot if the type is unknown, which
 * is reported here, or if a CEL rule is empty, which is reported elsewhere. */
static bool is_checkable(struct issues *issues, struct cursor cursor, const struct doc *given)
{
    static const char *const types[] = {
        "", "array", "boolean", "integer", "number", "object", "string", NULL};
    const struct doc *rules = GET(cursor.node->source, JSONSchemaProps.x_kubernetes_validations);
    struct bytes type = GET_TEXT(cursor.node->source, JSONSchemaProps.type);

    if (!schema_list_has(types, type)) {
        issues_add(
            issues, ISSUE_TYPE_INVALID, cursor.at, given, "must be of type %.*s", TEXT_OF(type));
        return false;
    }
    FOR_EACH (rule, rules) {
        if (GET_TEXT(rule, ValidationRule.rule).size == 0) {
            return false;
        }
    }
    return true;
}

/* Like Kubernetes, validate a default without applying nested defaults. CEL rules run twice: as for
 * an update that keeps the value, and as for a create. */
static void check_default(struct crd_check *check, struct cursor cursor, const struct doc *given)
{
    struct issues *issues = check->issues;
    struct location at = location_field(cursor.at, "default");
    struct doc decoded;
    struct crd_value value = {.now = &decoded, .at = &at};
    uint32_t count;

    cursor.at = &at;
    if (!decode(issues, cursor, given, &decoded)) {
        return;
    }
    if (!is_checkable(issues, cursor, given)) {
        return;
    }
    count = issues->count;
    crd_schema_check_resources(check, cursor.node, value);
    if (issues->count == count) {
        crd_schema_check_values(check, cursor.node, value);
    }
    if (issues->count == count) {
        crd_schema_check_rules(
            check, cursor.node, (struct crd_value){&decoded, &decoded, &at}, false);
    }
    if (issues->count == count) {
        crd_schema_check_rules(check, cursor.node, value, false);
    }
}

/* Check that applying the defaults declared in an embedded resource's metadata gives a valid
 * ObjectMeta. */
static void check_metadata(struct crd_check *check, struct cursor cursor)
{
    struct doc filled = doc_object(), metadata;
    const struct schema_struct *declared = cursor.field->element->object;
    struct error error = {0};
    struct issues found;
    enum err err = declared == NULL ? ERR_OK : schema_default(declared, &filled, check->tree.arena);

    issues_init(&found, check->tree.arena);
    if (err == ERR_OK) {
        err = schema_decode(
            cursor.field->object, &filled, check->tree.arena, &metadata, NULL, &error);
    }
    if (err == ERR_OK) {
        const struct location *at = PATH_TO(NULL, Object.metadata);

        schema_validate_part(cursor.field->object, &metadata, at, &found);
    }
    if (err == ERR_MALFORMED) {
        issues_add(check->issues, ISSUE_INVALID, cursor.at, &filled,
            "defaults must result in valid metadata: %s", error.text);
    } else if (found.count > 0) {
        issues_add(check->issues, ISSUE_INVALID, cursor.at, &filled,
            "defaults must result in valid metadata: %.*s: %.*s", TEXT_OF(found.items[0].field),
            TEXT_OF(found.items[0].message));
    } else if (err != ERR_OK) {
        check->tree.err = err;
    }
}

/* Like Kubernetes, this skips additionalProperties. CRD_DEPTH_MAX bounds the recursion. */
static void visit(struct crd_check *check, struct cursor cursor)
{
    struct location at;

    if (cursor.node == NULL || cursor.field == NULL ||
        (cursor.field->flags & SCHEMA_HAS_DEFAULTS) == 0) {
        return;
    }
    if (HAS(cursor.node->source, JSONSchemaProps.default_)) {
        check_default(check, cursor, GET(cursor.node->source, JSONSchemaProps.default_));
    }
    if (cursor.field->shape == SCHEMA_ONE && cursor.field->element != NULL) {
        check_metadata(check, cursor);
        cursor.field = cursor.field->element;
    }
    at = location_field(cursor.at, cursor.field->shape == SCHEMA_LIST ? "items" : "properties");
    if (cursor.field->shape == SCHEMA_LIST) {
        visit(check, (struct cursor){cursor.node->items, cursor.field->element, &at});
    }
    for (uint32_t i = 0;
         cursor.field->shape == SCHEMA_ONE && i < tree_count(cursor.node->properties); i++) {
        struct location key = location_key(&at, doc_key(&cursor.node->properties->members[i]));

        visit(check, (struct cursor){&cursor.node->children[i],
                         schema_field_find(cursor.field->object, key.name), &key});
    }
}

/* A default on the root schema is a whole resource, so it must have apiVersion and kind. */
static void check_root_default(
    struct issues *issues, const struct doc *given, const struct location *root)
{
    static const char *const names[] = {"apiVersion", "kind"};
    struct location at = location_field(root, "default");

    for (size_t i = 0; given != NULL && given->type == DOC_OBJECT && i < 2; i++) {
        struct location below = location_field(&at, names[i]);

        if (tree_at(given, names[i]) == NULL) {
            issues_required(issues, &below, "");
        }
    }
}

void crd_validate_defaults(
    struct crd_review *review, struct crd_node *root, const struct location *at)
{
    AUTO(arena_deinit) struct arena arena;
    struct schema_field field;
    struct tree tree = {.arena = &arena};

    arena_init(&arena, MEMORY_MAX);
    field = crd_fields_compile(&tree, root->source, true);
    if (tree.err == ERR_OK) {
        check_root_default(review->issues, GET(root->source, JSONSchemaProps.default_), at);
        visit(&review->defaults, (struct cursor){root, &field, at});
    } else if (tree.err == ERR_TOO_DEEP) {
        issues_add(review->issues, ISSUE_FORBIDDEN, at, NULL,
            "exceeds the limit of %d nested schemas", CRD_DEPTH_MAX);
    } else if (tree.err == ERR_MALFORMED) {
        issues_invalid_whole(review->issues, at, "a default has malformed object metadata");
    } else {
        review->issues->err = tree.err;
    }
}
