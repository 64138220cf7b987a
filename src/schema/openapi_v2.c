/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/openapi_v2.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/kubernetes_version.h"
#include "base/protobuf.h"
#include "schema/openapi_v3.h"
#include "schema/tree.h"

#define REFERENCES "#/definitions/"

enum { PART_SIZE_MAX = 16 << 20, ARENA_SIZE_MAX = 16 << 20 };

/* Field numbers of gnostic's openapi.v2 messages. */
enum document_field {
    DOCUMENT_SWAGGER = 1,
    DOCUMENT_INFO = 2,
    DOCUMENT_PATHS = 8,
    DOCUMENT_DEFINITIONS = 9
};
enum info_field { INFO_TITLE = 1, INFO_VERSION = 2 };
enum paths_field { PATHS_PATH = 2, DEFINITIONS_ENTRY = 1, ITEM_PATCH = 8 };
enum named_field { NAMED_NAME = 1, NAMED_VALUE = 2, ANY_YAML = 2 };
enum operation_field { OPERATION_CONSUMES = 7, OPERATION_PARAMETERS = 8, OPERATION_EXTENSION = 13 };
enum parameter_field {
    PARAMETER_PARAMETER = 1,
    PARAMETER_NON_BODY = 2,
    PARAMETER_QUERY = 3,
    QUERY_IN = 2,
    QUERY_NAME = 4,
    QUERY_TYPE = 6
};
enum schema_message_field {
    SCHEMA_REFERENCE = 1,
    SCHEMA_FORMAT_TEXT = 2,
    SCHEMA_DESCRIPTION = 4,
    SCHEMA_REQUIRED_NAMES = 19,
    SCHEMA_ADDITIONAL = 21,
    SCHEMA_TYPE = 22,
    SCHEMA_ITEMS = 23,
    SCHEMA_PROPERTIES = 25,
    SCHEMA_EXTENSION = 31
};

/* Bytes being put together; the first failure sticks. */
struct part {
    struct buffer bytes;
    enum err err;
};

static void part_init(struct part *part)
{
    *part = (struct part){.err = ERR_OK};
    buffer_init(&part->bytes, PART_SIZE_MAX);
}

static void part_deinit(struct part *part)
{
    buffer_deinit(&part->bytes);
}

static void append(struct part *part, const void *base, size_t size)
{
    if (part->err == ERR_OK) {
        part->err = buffer_append(&part->bytes, base, size);
    }
}

static void put_number(struct part *part, uint64_t value)
{
    uint8_t bytes[PROTOBUF_VARINT_MAX];

    append(part, bytes, protobuf_write_varint(value, bytes));
}

/* A field of the wire type 2: its number, its size, its bytes. */
static void put_bytes(struct part *part, int field, struct bytes bytes)
{
    put_number(part, (uint64_t)field << 3 | PROTOBUF_BYTES);
    put_number(part, bytes.size);
    append(part, bytes.base, bytes.size);
}

static void put_text(struct part *part, int field, const char *text)
{
    put_bytes(part, field, bytes_of_string(text));
}

/* A message within another one. */
static void put_part(struct part *part, int field, struct part *below)
{
    if (part->err == ERR_OK) {
        part->err = below->err;
    }
    put_bytes(part, field, buffer_bytes(&below->bytes));
}

/* NamedAny: a name and a text in JSON, which is YAML as well. */
static void put_extension(struct part *part, int field, struct bytes name, const struct doc *value)
{
    AUTO(part_deinit) struct part named, any, json;

    part_init(&named);
    part_init(&any);
    part_init(&json);
    json.err = doc_json_encode(value, DOC_JSON_COMPACT, &json.bytes);
    put_part(&any, ANY_YAML, &json);
    put_bytes(&named, NAMED_NAME, name);
    put_part(&named, NAMED_VALUE, &any);
    put_part(part, field, &named);
}

static bool is_extension(struct bytes key)
{
    return key.size > 2 && memcmp(key.base, "x-", 2) == 0;
}

/* What a value is, but for its properties. */
static void put_plain_schema(struct part *part, const struct doc *schema)
{
    static const struct {
        const char *name;
        int field;
    } texts[] = {{"$ref", SCHEMA_REFERENCE}, {"format", SCHEMA_FORMAT_TEXT},
        {"description", SCHEMA_DESCRIPTION}};
    const struct doc *required = tree_at(schema, "required");
    struct bytes type = tree_text(schema, "type");

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        if (tree_text(schema, texts[i].name).size > 0) {
            put_bytes(part, texts[i].field, tree_text(schema, texts[i].name));
        }
    }
    for (uint32_t i = 0; i < tree_count(required); i++) {
        put_bytes(part, SCHEMA_REQUIRED_NAMES, doc_bytes(&required->elements[i]));
    }
    if (type.size > 0) {
        AUTO(part_deinit) struct part item;

        part_init(&item);
        put_bytes(&item, 1, type);
        put_part(part, SCHEMA_TYPE, &item);
    }
    for (uint32_t i = 0; i < schema->count; i++) {
        if (is_extension(doc_key(&schema->members[i]))) {
            put_extension(
                part, SCHEMA_EXTENSION, doc_key(&schema->members[i]), &schema->members[i].value);
        }
    }
}

static void put_named_schema(struct part *part, struct bytes name, const struct doc *schema);

/* Recurses along the schema, which is a document. */
static void put_schema(struct part *part, const struct doc *schema)
{
    static const struct {
        const char *name;
        int field;
    } elements[] = {{"additionalProperties", SCHEMA_ADDITIONAL}, {"items", SCHEMA_ITEMS}};
    const struct doc *properties = tree_at(schema, "properties");
    AUTO(part_deinit) struct part list;

    part_init(&list);
    put_plain_schema(part, schema);
    for (size_t i = 0; i < sizeof elements / sizeof elements[0]; i++) {
        const struct doc *element = tree_at(schema, elements[i].name);
        AUTO(part_deinit) struct part wrapper, below;

        part_init(&wrapper);
        part_init(&below);
        if (element != NULL && element->type == DOC_OBJECT) {
            put_schema(&below, element);
            put_part(&wrapper, 1, &below);
            put_part(part, elements[i].field, &wrapper);
        }
    }
    for (uint32_t i = 0; i < tree_count(properties); i++) {
        put_named_schema(&list, doc_key(&properties->members[i]), &properties->members[i].value);
    }
    if (tree_count(properties) > 0) {
        put_part(part, SCHEMA_PROPERTIES, &list);
    }
}

/* An entry of the definitions or of an object's properties. */
static void put_named_schema(struct part *part, struct bytes name, const struct doc *schema)
{
    AUTO(part_deinit) struct part named, value;

    part_init(&named);
    part_init(&value);
    put_schema(&value, schema);
    put_bytes(&named, NAMED_NAME, name);
    put_part(&named, NAMED_VALUE, &value);
    put_part(part, DEFINITIONS_ENTRY, &named);
}

static void put_definitions(struct part *document)
{
    AUTO(part_deinit) struct part definitions;
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc named = doc_object();
    struct tree tree;
    size_t count;
    const struct schema_struct *const *structs = schema_structs(&count);

    part_init(&definitions);
    arena_init(&arena, ARENA_SIZE_MAX);
    for (size_t i = 0; i < count; i++) {
        struct doc definition;

        arena_reset(&arena);
        tree_init(&tree, &arena);
        definition = openapi_v3_definition(&tree, structs[i], REFERENCES);
        if (tree.err != ERR_OK) {
            definitions.err = tree.err;
            break;
        }
        put_named_schema(&definitions, bytes_of_string(structs[i]->name), &definition);
    }
    arena_reset(&arena);
    tree_init(&tree, &arena);
    for (unsigned type = 0; type <= SCHEMA_OBJECT; type++) {
        openapi_v3_add_named_type(&tree, type, REFERENCES, &named);
    }
    for (uint32_t i = 0; tree.err == ERR_OK && i < named.count; i++) {
        put_named_schema(&definitions, doc_key(&named.members[i]), &named.members[i].value);
    }
    definitions.err = definitions.err == ERR_OK ? tree.err : definitions.err;
    put_part(document, DOCUMENT_DEFINITIONS, &definitions);
}

/* -- Paths ------------------------------------------------------------------------------------- */

static void put_query(struct part *operation, const char *name)
{
    AUTO(part_deinit) struct part item, parameter, non_body, query;

    part_init(&item);
    part_init(&parameter);
    part_init(&non_body);
    part_init(&query);
    put_text(&query, QUERY_IN, "query");
    put_text(&query, QUERY_NAME, name);
    put_text(&query, QUERY_TYPE, "string");
    put_part(&non_body, PARAMETER_QUERY, &query);
    put_part(&parameter, PARAMETER_NON_BODY, &non_body);
    put_part(&item, PARAMETER_PARAMETER, &parameter);
    put_part(operation, OPERATION_PARAMETERS, &item);
}

static void put_patch(struct part *item, const struct schema_kind *kind)
{
    static const char *const types[] = {"application/json-patch+json",
        "application/merge-patch+json", "application/strategic-merge-patch+json",
        "application/apply-patch+yaml", NULL};
    static const char *const queries[] = {"dryRun", "fieldManager", "fieldValidation", NULL};
    AUTO(part_deinit) struct part operation;
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc gvk = doc_object(), action = doc_text("patch");
    struct tree tree;

    part_init(&operation);
    arena_init(&arena, 4096);
    tree_init(&tree, &arena);
    for (size_t i = 0; types[i] != NULL; i++) {
        if (kind->custom == NULL || strstr(types[i], "strategic") == NULL) {
            put_text(&operation, OPERATION_CONSUMES, types[i]);
        }
    }
    for (size_t i = 0; queries[i] != NULL; i++) {
        put_query(&operation, queries[i]);
    }
    tree_set(&tree, &gvk, "group", doc_text(kind->group));
    tree_set(&tree, &gvk, "kind", doc_text(kind->kind));
    tree_set(&tree, &gvk, "version", doc_text(kind->version));
    put_extension(&operation, OPERATION_EXTENSION, bytes_of_string("x-kubernetes-action"), &action);
    put_extension(
        &operation, OPERATION_EXTENSION, bytes_of_string("x-kubernetes-group-version-kind"), &gvk);
    operation.err = operation.err == ERR_OK ? tree.err : operation.err;
    put_part(item, ITEM_PATCH, &operation);
}

static void put_path(struct part *paths, const struct schema_kind *kind)
{
    AUTO(part_deinit) struct part named, item, path;

    part_init(&named);
    part_init(&item);
    part_init(&path);
    append(&path, kind->group[0] == '\0' ? "/api" : "/apis/", kind->group[0] == '\0' ? 4 : 6);
    append(&path, kind->group, strlen(kind->group));
    append(&path, "/", 1);
    append(&path, kind->version, strlen(kind->version));
    append(&path, "/namespaces/{namespace}", kind->is_namespaced ? 23 : 0);
    append(&path, "/", 1);
    append(&path, kind->plural, strlen(kind->plural));
    append(&path, "/{name}", 7);
    put_patch(&item, kind);
    put_part(&named, NAMED_NAME, &path);
    put_part(&named, NAMED_VALUE, &item);
    put_part(paths, PATHS_PATH, &named);
}

enum err openapi_v2_write(struct buffer *buffer)
{
    AUTO(part_deinit) struct part document, info, paths;
    size_t count;
    const struct schema_kind *kinds = schema_kinds(&count);

    part_init(&document);
    part_init(&info);
    part_init(&paths);
    put_text(&document, DOCUMENT_SWAGGER, "2.0");
    put_text(&info, INFO_TITLE, "Kubernetes");
    put_text(&info, INFO_VERSION, KUBERNETES_VERSION);
    put_part(&document, DOCUMENT_INFO, &info);
    for (size_t i = 0; i < count; i++) {
        if (kinds[i].plural[0] != '\0' &&
            schema_list_has(kinds[i].verbs, bytes_of_string("patch"))) {
            put_path(&paths, &kinds[i]);
        }
    }
    put_part(&document, DOCUMENT_PATHS, &paths);
    put_definitions(&document);
    return document.err == ERR_OK ? buffer_append(buffer, document.bytes.base, document.bytes.size)
                                  : document.err;
}

enum err openapi_v2_write_custom(
    const struct schema_kind *kind, const struct doc *schemas, struct buffer *buffer)
{
    AUTO(part_deinit) struct part document, paths, definitions;

    part_init(&document);
    part_init(&paths);
    part_init(&definitions);
    put_path(&paths, kind);
    put_part(&document, DOCUMENT_PATHS, &paths);
    for (uint32_t i = 0; i < schemas->count; i++) {
        put_named_schema(&definitions, doc_key(&schemas->members[i]), &schemas->members[i].value);
    }
    put_part(&document, DOCUMENT_DEFINITIONS, &definitions);
    return document.err == ERR_OK ? buffer_append(buffer, document.bytes.base, document.bytes.size)
                                  : document.err;
}
