/* SPDX-License-Identifier: Apache-2.0 */
#include "crd/crd_fields.h"

#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "crd/crd.h"
#include "schema/field/field.h"
#include "schema/schema_decode.h"

#define META "io.k8s.apimachinery.pkg.apis.meta.v1."

enum { SCRATCH_MAX = 256 << 20 };

static const char *const no_strings[] = {NULL};
static const char *const resource_names[] = {"apiVersion", "kind", "metadata", NULL};

static void fail(struct tree *tree, enum err err)
{
    if (tree->err == ERR_OK) {
        tree->err = err;
    }
}

void *crd_fields_allocate(struct tree *tree, size_t count, size_t size)
{
    void *items = tree->err == ERR_OK ? arena_alloc_array(tree->arena, count, size) : NULL;

    if (items == NULL) {
        fail(tree, arena_refusal(tree->arena, count * size));
        return NULL;
    }
    return memset(items, 0, count * size);
}

const char *crd_fields_string(struct tree *tree, struct bytes text)
{
    char *copy;

    if (text.size == 0) {
        return "";
    }
    copy = (char *)arena_alloc_text(tree->arena, text.size + 1);
    if (copy == NULL) {
        fail(tree, arena_refusal(tree->arena, text.size + 1));
        return "";
    }
    memcpy(copy, text.base, text.size);
    copy[text.size] = '\0';
    return copy;
}

const char *const *crd_fields_strings(struct tree *tree, const struct doc *array)
{
    const char **strings;
    uint32_t count = 0;

    if (array == NULL || array->type != DOC_ARRAY) {
        return no_strings;
    }
    strings = crd_fields_allocate(tree, (size_t)array->count + 1, sizeof *strings);
    for (uint32_t i = 0; strings != NULL && i < array->count; i++) {
        if (array->elements[i].type == DOC_STRING) {
            strings[count++] = crd_fields_string(tree, doc_bytes(&array->elements[i]));
        }
    }
    return strings != NULL ? strings : no_strings;
}

/* -- Schemas ----------------------------------------------------------------------------------- */

/* State that a schema inherits from its parents. */
struct context {
    unsigned depth;
    bool is_resource;
    bool is_preserved; /* The enclosing list preserves unknown fields, so its items do too. */
};

static struct schema_field compile(
    struct tree *tree, const struct doc *schema, struct context context);

static const struct schema_field *compile_element(
    struct tree *tree, const struct doc *schema, struct context context)
{
    struct schema_field *element = crd_fields_allocate(tree, 1, sizeof *element);

    if (element == NULL) {
        return schema_any(false);
    }
    *element = compile(tree, schema, context);
    return element;
}

/* Give the metadata field the type ObjectMeta. The schema declared for it is kept only for its
 * defaults. */
static void make_metadata(struct tree *tree, struct schema_field *field)
{
    struct schema_field *declared = NULL;
    uint16_t flags = field->flags & SCHEMA_HAS_DEFAULTS;

    if (flags != 0) {
        declared = crd_fields_allocate(tree, 1, sizeof *declared);
    }
    if (declared != NULL) {
        *declared = *field;
    }
    *field = (struct schema_field){.doc = "",
        .type = SCHEMA_OBJECT,
        .object = schema_struct_find(META "ObjectMeta"),
        .element = declared,
        .fallback = field->fallback,
        .flags = flags};
}

/* Return the declared properties, plus apiVersion, kind and metadata for a resource. */
static struct doc properties_of(struct tree *scratch, const struct doc *schema, bool is_resource)
{
    const struct doc *declared = GET(schema, JSONSchemaProps.properties);
    struct doc properties =
        declared != NULL && declared->type == DOC_OBJECT ? *declared : doc_object();
    struct doc string = doc_object();

    if (!is_resource) {
        return properties;
    }
    properties = tree_shallow(scratch, &properties);
    SET_FIELD(scratch, &string, JSONSchemaProps.type, doc_text("string"));
    for (const char *const *name = resource_names; *name != NULL; name++) {
        if (tree_at(&properties, *name) == NULL) {
            tree_set(scratch, &properties, *name, string);
        }
    }
    return properties;
}

static void compile_properties(struct tree *tree, const struct doc *properties,
    struct context context, struct schema_struct *object)
{
    uint32_t few[DOC_SMALL_MAX];
    const uint32_t *order = doc_object_order(properties);
    struct schema_field *fields = crd_fields_allocate(tree, properties->count, sizeof *fields);
    uint16_t *sorted = crd_fields_allocate(tree, properties->count, sizeof *sorted);
    struct context below = {.depth = context.depth + 1};

    CHECK(properties->count <= UINT16_MAX);
    if (order == NULL) {
        CHECK(properties->count <= DOC_SMALL_MAX);
        doc_members_sort(properties->members, properties->count, few);
        order = few;
    }
    for (uint32_t i = 0; tree->err == ERR_OK && i < properties->count; i++) {
        const struct doc_member *property = &properties->members[i];

        fields[i] = compile(tree, &property->value, below);
        if (context.is_resource && text_is(doc_key(property), "metadata")) {
            make_metadata(tree, &fields[i]);
        }
        fields[i].name = crd_fields_string(tree, doc_key(property));
        sorted[i] = (uint16_t)order[i];
    }
    if (tree->err == ERR_OK) {
        object->fields = fields;
        object->sorted = sorted;
        object->field_count = (uint16_t)properties->count;
    }
}

static void compile_object(
    struct tree *tree, const struct doc *schema, struct context context, struct schema_field *field)
{
    AUTO(arena_deinit) struct arena arena;
    struct schema_struct *object = crd_fields_allocate(tree, 1, sizeof *object);
    struct doc properties;
    struct tree scratch = {.arena = &arena};

    arena_init(&arena, SCRATCH_MAX);
    if (GET_COUNT(schema, JSONSchemaProps.properties) > CRD_PROPERTIES_MAX) {
        fail(tree, ERR_TOO_BIG);
    }
    properties = properties_of(&scratch, schema, context.is_resource);
    fail(tree, scratch.err);
    if (tree->err != ERR_OK) {
        return;
    }
    *object = (struct schema_struct){.name = "",
        .go_name = "unstructured.Unstructured",
        .doc = "",
        .is_custom = true,
        .is_atomic = field->list == SCHEMA_LIST_ATOMIC};
    if (HAS(schema, JSONSchemaProps.additionalProperties)) {
        object->other = schema_any(false); /* The keyword is a boolean here, not a schema. */
    } else if ((field->flags & SCHEMA_PRESERVED) != 0) {
        object->other = schema_any(true);
    }
    compile_properties(tree, &properties, context, object);
    for (uint16_t i = 0; i < object->field_count; i++) {
        field->flags |= object->fields[i].flags & SCHEMA_HAS_DEFAULTS;
    }
    field->type = SCHEMA_OBJECT;
    field->object = object;
}

static void set_element(struct schema_field *field, const struct schema_field *element)
{
    field->element = element;
    field->flags |= element->flags & SCHEMA_HAS_DEFAULTS;
    if (element->shape == SCHEMA_ONE) {
        field->type = element->type;
        field->object = element->object;
    }
}

static void compile_list(
    struct tree *tree, const struct doc *schema, struct context context, struct schema_field *field)
{
    struct bytes type = GET_TEXT(schema, JSONSchemaProps.x_kubernetes_list_type);
    struct context below = {
        .depth = context.depth + 1, .is_preserved = (field->flags & SCHEMA_PRESERVED) != 0};

    field->shape = SCHEMA_LIST;
    field->list = text_is(type, "set") ? SCHEMA_LIST_SET : SCHEMA_LIST_ATOMIC;
    if (text_is(type, "map")) {
        field->keys =
            crd_fields_strings(tree, GET(schema, JSONSchemaProps.x_kubernetes_list_map_keys));
        field->list = field->keys[0] != NULL ? SCHEMA_LIST_KEYED : SCHEMA_LIST_ATOMIC;
    }
    set_element(field, compile_element(tree, GET(schema, JSONSchemaProps.items), below));
}

static enum schema_type scalar_type(const struct doc *schema)
{
    struct bytes type = GET_TEXT(schema, JSONSchemaProps.type);

    if (GET_BOOL(schema, JSONSchemaProps.x_kubernetes_int_or_string)) {
        return SCHEMA_INT_OR_STRING;
    }
    if (text_is(type, "string")) {
        return SCHEMA_STRING;
    }
    if (text_is(type, "boolean")) {
        return SCHEMA_BOOL;
    }
    if (text_is(type, "integer")) {
        return SCHEMA_INT64;
    }
    return text_is(type, "number") ? SCHEMA_NUMBER : SCHEMA_ANY;
}

/* Store the default in decoded form, so that an object need not be decoded again after
 * defaulting. */
static void compile_default(struct tree *tree, const struct doc *value, struct schema_field *field)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SCRATCH_MAX};
    struct doc *fallback = crd_fields_allocate(tree, 1, sizeof *fallback);
    struct doc pruned;
    enum err err;

    if (fallback == NULL) {
        return;
    }
    err = schema_decode_value(field, value, &arena, &pruned, NULL, NULL);
    if (err == ERR_OK) {
        err = doc_copy(&pruned, tree->arena, fallback);
    }
    fail(tree, err);
    field->fallback = fallback;
    field->flags |= SCHEMA_HAS_DEFAULTS;
}

/* CRD_DEPTH_MAX bounds the recursion. */
static struct schema_field compile(
    struct tree *tree, const struct doc *schema, struct context context)
{
    struct schema_field field = {.name = "", .doc = "", .type = SCHEMA_ANY};
    const struct doc *values = GET(schema, JSONSchemaProps.additionalProperties);
    struct bytes type = GET_TEXT(schema, JSONSchemaProps.type);

    if (context.depth >= CRD_DEPTH_MAX) {
        fail(tree, ERR_TOO_DEEP);
        return field;
    }
    context.is_resource |= GET_BOOL(schema, JSONSchemaProps.x_kubernetes_embedded_resource);
    if (context.is_preserved ||
        GET_BOOL(schema, JSONSchemaProps.x_kubernetes_preserve_unknown_fields)) {
        field.flags |= SCHEMA_PRESERVED;
    }
    if (GET_BOOL(schema, JSONSchemaProps.nullable)) {
        field.flags |= SCHEMA_NULLABLE;
    }
    if (text_is(GET_TEXT(schema, JSONSchemaProps.x_kubernetes_map_type), "atomic")) {
        field.list = SCHEMA_LIST_ATOMIC;
    }
    if (!context.is_resource && values != NULL && values->type == DOC_OBJECT) {
        field.shape = SCHEMA_MAP;
        set_element(
            &field, compile_element(tree, values, (struct context){.depth = context.depth + 1}));
    } else if (context.is_resource || text_is(type, "object") ||
               (type.size == 0 && (values != NULL || HAS(schema, JSONSchemaProps.properties)))) {
        compile_object(tree, schema, context, &field);
    } else if (text_is(type, "array") || (type.size == 0 && HAS(schema, JSONSchemaProps.items))) {
        compile_list(tree, schema, context, &field);
    } else {
        field.type = (uint8_t)scalar_type(schema);
    }
    if (HAS(schema, JSONSchemaProps.default_)) {
        compile_default(tree, GET(schema, JSONSchemaProps.default_), &field);
    }
    return field;
}

struct schema_field crd_fields_compile(
    struct tree *tree, const struct doc *schema, bool is_resource)
{
    return compile(tree, schema, (struct context){.is_resource = is_resource});
}

const struct schema_struct *crd_fields_list(struct tree *tree, const struct schema_struct *object)
{
    static const uint16_t sorted[] = {0, 1, 2, 3};
    const struct schema_field fields[] = {
        {.name = "apiVersion", .doc = "", .type = SCHEMA_STRING},
        {.name = "items",
            .doc = "",
            .type = SCHEMA_OBJECT,
            .shape = SCHEMA_LIST,
            .object = object,
            .flags = SCHEMA_ALWAYS | SCHEMA_REQUIRED},
        {.name = "kind", .doc = "", .type = SCHEMA_STRING},
        {.name = "metadata",
            .doc = "",
            .type = SCHEMA_OBJECT,
            .object = schema_struct_find(META "ListMeta"),
            .flags = SCHEMA_ALWAYS},
    };
    struct schema_field *copy = crd_fields_allocate(tree, 1, sizeof fields);
    struct schema_struct *list = crd_fields_allocate(tree, 1, sizeof *list);

    if (list != NULL) {
        *list = (struct schema_struct){.name = "",
            .go_name = "unstructured.UnstructuredList",
            .doc = "",
            .fields = memcpy(copy, fields, sizeof fields),
            .sorted = sorted,
            .field_count = sizeof sorted / sizeof sorted[0]};
    }
    return list;
}
