/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the validation passes over a custom resource, and implements the smaller passes. */
#include "crd/crd_schema_impl.h"

#include "base/check.h"
#include "base/text.h"
#include "crd/crd_fields.h"
#include "schema/field/field.h"
#include "schema/schema_validate.h"
#include "schema/syntax.h"

struct crd_check crd_schema_begin(struct issues *issues)
{
    return (struct crd_check){.issues = issues,
        .tree = {.arena = issues->arena},
        .steps_left = CRD_SCHEMA_STEPS_MAX,
        .cost_left = CRD_SCHEMA_COST_MAX};
}

void crd_schema_end(struct crd_check *check, const struct location *at)
{
    if (meter_is_stopped(check->issues->meter)) {
        check->tree.err = ERR_CANCELED;
    } else if (check->steps_left <= 0) {
        issues_add(check->issues, ISSUE_FORBIDDEN, crd_schema_error_path(at), NULL,
            "validation against the schema exceeds the limit of %d steps", CRD_SCHEMA_STEPS_MAX);
    }
    if (check->issues->err == ERR_OK) {
        check->issues->err = check->tree.err;
    }
}

typedef void (*visit_fn)(
    struct crd_check *check, const struct crd_node *node, struct crd_value value);

/* Recursively visit the values whose nodes have `feature`, parents first. */
static void walk(struct crd_check *check, const struct crd_node *node, struct crd_value value,
    enum crd_feature feature, visit_fn visit)
{
    if (node == NULL || (node->features & feature) == 0) {
        return;
    }
    visit(check, node, value);
    for (uint32_t i = 0; value.now->type == DOC_ARRAY && i < value.now->count; i++) {
        struct location at = location_index(value.at, i);

        walk(check, node->items, (struct crd_value){.now = &value.now->elements[i], .at = &at},
            feature, visit);
    }
    for (uint32_t i = 0; value.now->type == DOC_OBJECT && i < value.now->count; i++) {
        const struct doc_member *member = &value.now->members[i];
        const struct crd_node *child = crd_schema_property(node, doc_key(member));
        struct location at = {.above = value.at,
            .name = doc_key(member),
            .kind = child != NULL ? LOCATION_FIELD : LOCATION_KEY};

        walk(check, child != NULL ? child : node->values,
            (struct crd_value){
                .now = &member->value, .old = doc_get(value.old, at.name), .at = &at},
            feature, visit);
    }
}

/* -- Embedded resources ------------------------------------------------------------------------ */

/* Return the text of apiVersion or kind. If it is invalid, report that and return an empty text. */
static struct bytes type_field(
    struct issues *issues, const struct doc *value, const struct location *at)
{
    if (value == NULL) {
        issues_required(issues, at, "");
    } else if (value->type != DOC_STRING) {
        issues_invalid(issues, at, value, "must be a string");
    } else if (value->count == 0) {
        issues_invalid(issues, at, value, "must not be empty");
    } else {
        return doc_bytes(value);
    }
    return bytes_of(NULL, 0);
}

/* Validate the name or namespace at `key`. A generateName is checked as if a suffix followed. */
static void check_name(struct issues *issues, const struct doc *metadata, const char *key,
    enum schema_format format, const struct location *above)
{
    const char *messages[SYNTAX_COMPLAINTS_MAX];
    struct location at = location_field(above, key);
    struct bytes name = tree_text(metadata, key);
    bool has_suffix = strcmp(key, "generateName") == 0;
    struct bytes whole = has_suffix ? text_format(issues->arena, "%.*sa", TEXT_OF(name)) : name;
    size_t count = name.size == 0 ? 0 : syntax_check(format, whole, messages);

    for (size_t i = 0; i < count; i++) {
        issues_invalid_text(issues, &at, name, messages[i]);
    }
}

static void check_metadata(
    struct crd_check *check, const struct doc *metadata, const struct location *above)
{
    const struct location *inner = PATH_TO(above, Object.metadata);
    /* Flatten the path into one segment, because ObjectMeta validation shortens paths that look
     * like those of pod templates. */
    struct location at = {.name = crd_schema_path(check->tree.arena, inner)};

    check_name(check->issues, metadata, "generateName", SCHEMA_FORMAT_path_segment, &at);
    check_name(check->issues, metadata, "name", SCHEMA_FORMAT_path_segment, &at);
    check_name(check->issues, metadata, "namespace", SCHEMA_FORMAT_dns_label, &at);
    schema_validate_part(schema_struct_find("io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta"),
        metadata, &at, check->issues);
}

static void visit_resource(
    struct crd_check *check, const struct crd_node *node, struct crd_value value)
{
    const struct location *at_version = PATH_TO(value.at, Object.apiVersion);
    const struct location *at_kind = PATH_TO(value.at, Object.kind);
    struct bytes version, kind;
    unsigned slashes = 0;

    if (!node->is_embedded || value.now->type != DOC_OBJECT) {
        return;
    }
    version = type_field(check->issues, GET(value.now, Object.apiVersion), at_version);
    kind = type_field(check->issues, GET(value.now, Object.kind), at_kind);
    for (size_t i = 0; i < version.size; i++) {
        slashes += version.base[i] == '/' ? 1 : 0;
    }
    if (slashes > 1) {
        issues_add(check->issues, ISSUE_INVALID, at_version, GET(value.now, Object.apiVersion),
            "unexpected GroupVersion string: %.*s", TEXT_OF(version));
    }
    if (kind.size > 0 && crd_format_label_error(kind, true) != NULL) {
        issues_add(check->issues, ISSUE_INVALID, at_kind, GET(value.now, Object.kind),
            "may have mixed case, but should otherwise match: %s",
            crd_format_label_error(kind, true));
    }
    if (GET_COUNT(value.now, Object.metadata) > 0) {
        check_metadata(check, GET(value.now, Object.metadata), value.at);
    }
}

void crd_schema_check_resources(
    struct crd_check *check, const struct crd_node *node, struct crd_value value)
{
    walk(check, node, value, CRD_HAS_RESOURCES, visit_resource);
}

/* -- Sets and maps ----------------------------------------------------------------------------- */

/* Return the part of `item` that must be unique: all of it in a set, its keys in a map list. */
static struct doc identity_of(
    struct tree *tree, const struct crd_node *list, const struct doc *item)
{
    struct doc keys = doc_object();

    if (list->is_set) {
        return *item;
    }
    CHECK(list->keys != NULL);
    for (const char *const *key = list->keys; *key != NULL; key++) {
        const struct doc *value = doc_get(item, bytes_of_string(*key));

        if (value != NULL) {
            tree_set(tree, &keys, *key, *value);
        }
    }
    return keys;
}

/* Report the second occurrence of each identity. */
static void check_unique(
    struct crd_check *check, const struct crd_node *node, struct crd_value value)
{
    struct tree *tree = &check->tree;
    uint32_t count = value.now->count;
    struct bytes *texts = crd_fields_allocate(tree, count, sizeof *texts);
    bool *is_reported = crd_fields_allocate(tree, count, sizeof *is_reported);
    struct places places = places_make(tree, count);

    for (uint32_t i = 0; tree->err == ERR_OK && i < count; i++) {
        struct doc identity = identity_of(tree, node, &value.now->elements[i]);

        texts[i] = places_key(tree, &identity);
        places_add(&places, texts[i], i);
    }
    for (uint32_t i = 0; tree->err == ERR_OK && i < count; i++) {
        uint32_t first = places_first(&places, texts[i]);
        struct location at = location_index(value.at, i);

        if (first < i && !is_reported[first]) {
            is_reported[first] = true;
            issues_add(check->issues, ISSUE_DUPLICATE, &at, NULL, "%.*s", TEXT_OF(texts[i]));
        }
    }
}

static void visit_list(struct crd_check *check, const struct crd_node *node, struct crd_value value)
{
    if (value.now->type != DOC_ARRAY || (!node->is_set && node->keys == NULL)) {
        return;
    }
    if (doc_is_equal(value.now, value.old)) {
        return; /* check_lists() would tolerate its errors. */
    }
    for (uint32_t i = 0; node->keys != NULL && i < value.now->count; i++) {
        const struct doc *item = &value.now->elements[i];
        struct location at = location_index(value.at, i);

        if (item->type != DOC_OBJECT && item->type != DOC_NULL) {
            issues_invalid(
                check->issues, &at, item, "must be an object for an array of list-type map");
            return;
        }
    }
    if (value.now->count > 1) {
        check_unique(check, node, value);
    }
}

/* Check lists for duplicates. As in Kubernetes, they are allowed if the old object had any. */
static void check_lists(
    struct crd_check *check, const struct crd_node *root, struct crd_value value)
{
    struct issues *issues = check->issues, old_issues;
    uint32_t count = issues->count;

    walk(check, root, value, CRD_HAS_UNIQUE_LISTS, visit_list);
    if (issues->count == count || value.old == NULL) {
        return;
    }
    issues_init(&old_issues, issues->arena);
    check->issues = &old_issues;
    walk(check, root, (struct crd_value){.now = value.old}, CRD_HAS_UNIQUE_LISTS, visit_list);
    check->issues = issues;
    if (old_issues.count > 0) {
        CHECK(count < issues->count);
        issues->count = count;
    }
}

/* -- Scale ------------------------------------------------------------------------------------- */

/* Check the type and range of a field that the scale subresource exposes. `path` has no leading
 * dot, and is NULL if the kind has no such field. */
static void check_scale_field(
    struct crd_check *check, const struct doc *object, const char *path, enum doc_type type)
{
    const struct doc *value = path == NULL ? NULL : tree_at(object, path);
    struct doc zero = type == DOC_INT ? doc_int(0) : doc_text("");
    struct location at = {0};

    if (value == NULL ||
        (value->type == type &&
            (type != DOC_INT || (value->integer >= 0 && value->integer <= INT32_MAX)))) {
        return;
    }
    at.name = text_format(check->tree.arena, ".%s", path);
    if (value->type != type) {
        issues_add(check->issues, ISSUE_INVALID, &at, &zero,
            ".%s accessor error: %.*s is of another type, expected %s", path,
            TEXT_OF(places_key(&check->tree, value)), type == DOC_INT ? "int64" : "string");
    } else if (value->integer < 0) {
        issues_invalid(check->issues, &at, value, "should be a non-negative integer");
    } else {
        issues_add(check->issues, ISSUE_INVALID, &at, value, "should be less than or equal to %d",
            INT32_MAX);
    }
}

/* -- Objects ----------------------------------------------------------------------------------- */

/* Return a copy of `object` with apiVersion and kind set. The write path omits them, but schemas
 * and rules may refer to them. */
static struct doc with_type(
    struct tree *tree, const struct schema_kind *kind, const struct doc *object)
{
    struct doc typed = tree_shallow(tree, object);

    SET_FIELD(
        tree, &typed, Object.apiVersion, tree_format(tree, "%s/%s", kind->group, kind->version));
    SET_FIELD(tree, &typed, Object.kind, doc_text(kind->kind));
    return typed;
}

static bool is_status_update(const struct schema_kind *kind, struct crd_value value)
{
    if (value.old == NULL || schema_subresource_find(kind, bytes_of_string("status")) == NULL ||
        doc_is_equal(GET(value.now, Object.status), GET(value.old, Object.status))) {
        return false;
    }
    for (int side = 0; side < 2; side++) {
        const struct doc *a = side == 0 ? value.now : value.old,
                         *b = side == 0 ? value.old : value.now;

        for (uint32_t i = 0; i < a->count; i++) {
            struct bytes key = doc_key(&a->members[i]);

            if (!text_is(key, "status") && !text_is(key, "metadata") &&
                !doc_is_equal(&a->members[i].value, doc_get(b, key))) {
                return false;
            }
        }
    }
    return true;
}

static void check_status(
    struct crd_check *check, const struct crd_node *root, struct crd_value value)
{
    struct location at = location_field(NULL, KEY_OF(Object.status));
    struct crd_node *node = crd_schema_property(root, at.name);
    struct crd_value status = {doc_get(value.now, at.name), doc_get(value.old, at.name), &at};

    if (node != NULL && status.now != NULL) {
        crd_schema_check_values(check, node, status);
    }
}

/* Whether CEL rules must be skipped because of earlier errors. Rules assume that the object has the
 * types, sizes and required fields of the schema. */
static bool blocks_rules(const struct issues *issues)
{
    for (uint32_t i = 0; i < issues->count; i++) {
        enum issue_type type = issues->items[i].type;

        if (type == ISSUE_UNSUPPORTED || type == ISSUE_REQUIRED || type == ISSUE_TOO_LONG ||
            type == ISSUE_TOO_MANY || type == ISSUE_TYPE_INVALID) {
            return true;
        }
    }
    return false;
}

void crd_schema_validate(struct crd_schema *schema, const struct schema_kind *kind,
    const struct doc *object, const struct doc *old, struct issues *issues)
{
    struct crd_check check = crd_schema_begin(issues);
    struct doc now = with_type(&check.tree, kind, object);
    struct doc before = old == NULL ? doc_null() : with_type(&check.tree, kind, old);
    struct crd_value value = {.now = &now, .old = old == NULL ? NULL : &before};
    bool is_status = is_status_update(kind, value);
    struct crd_node *root = &schema->root;

    if (is_status) {
        check_status(&check, root, value);
    } else {
        crd_schema_check_values(&check, root, value);
        check_scale_field(&check, &now, kind->custom->spec_replicas_path, DOC_INT);
    }
    check_scale_field(&check, &now, kind->custom->status_replicas_path, DOC_INT);
    check_scale_field(&check, &now, kind->custom->label_selector_path, DOC_STRING);
    if (!is_status) {
        crd_schema_check_resources(&check, root, value);
    }
    check_lists(&check, root, value);
    if ((root->features & CRD_HAS_RULES) != 0 && blocks_rules(issues)) {
        issues_invalid(issues, crd_schema_error_path(NULL), NULL,
            "some validation rules were not checked because the object was invalid; correct the "
            "existing errors to complete validation");
    } else if (check.steps_left > 0) {
        crd_schema_check_rules(&check, root, value, true);
    }
    crd_schema_end(&check, NULL);
}
