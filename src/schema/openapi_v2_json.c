/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/openapi_v2_json.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/doc_json.h"
#include "base/sha256.h"
#include "base/text.h"
#include "schema/openapi_paths.h"
#include "schema/openapi_v3.h"

#define DEFINITIONS "#/definitions/"

enum {
    PARAMETER_SIZE_MAX = 4096,
    HASH_SIZE = 6 /* Bytes of it that are part of a name: eight letters. */
};

/* What is being made, and the parameters that stand apart from their paths. */
struct maker {
    struct tree tree;
    struct doc parameters;
};

/* A schema as 3.0 has it at paths: a text, or a reference. */
static struct doc convert_schema(struct tree *tree, const struct doc *schema)
{
    struct bytes reference = tree_text(schema, "$ref");
    struct doc made = doc_object();

    if (reference.size == 0) {
        return *schema;
    }
    tree_set(tree, &made, "$ref",
        tree_format(
            tree, DEFINITIONS "%s", (const char *)reference.base + strlen(OPENAPI_SCHEMAS)));
    return made;
}

/* The names of the forms in which a body may come. */
static struct doc types_of(struct tree *tree, const struct doc *content)
{
    struct doc types = doc_array();

    for (uint32_t i = 0; i < tree_count(content); i++) {
        tree_append(tree, &types, doc_string(doc_key(&content->members[i])));
    }
    return types;
}

/* All forms have the same schema. */
static const struct doc *schema_of(const struct doc *content)
{
    return tree_at(&content->members[0].value, "schema");
}

/* -- Parameters -------------------------------------------------------------------------------- */

/* Names are those of one kind; by the two others, kubectl before 1.27 sees in each operation what
 * the server can do. Bodies are shared unless they are objects of a kind. */
static bool is_shared(const struct doc *parameter)
{
    static const char *const names[] = {"name", "dryRun", "fieldValidation", NULL};
    static const char prefix[] = DEFINITIONS "io.k8s.apimachinery.";
    const struct doc *schema = tree_at(parameter, "schema");

    return schema == NULL ? !schema_list_has(names, tree_text(parameter, "name"))
                          : text_begins(tree_text(schema, "$ref"), prefix);
}

/* "limit-1NfNmdNH": the name, and a hash of all that there is. */
static struct doc shared_name(struct tree *tree, const struct doc *parameter)
{
    AUTO(buffer_deinit) struct buffer text = {0};
    AUTO(buffer_deinit) struct buffer name = {0};
    uint8_t hash[SHA256_SIZE];

    buffer_init(&text, PARAMETER_SIZE_MAX);
    buffer_init(&name, PARAMETER_SIZE_MAX);
    if (tree->err == ERR_OK) {
        tree->err = doc_json_encode(parameter, DOC_JSON_CANONICAL, &text);
    }
    sha256_of(buffer_bytes(&text), hash);
    if (tree->err == ERR_OK) {
        tree->err = base64_encode_url(bytes_of(hash, HASH_SIZE), &name);
    }
    return tree_format(
        tree, "%.*s-%.*s", TEXT_OF(tree_text(parameter, "name")), (int)name.size, name.base);
}

static void add_parameter(struct maker *maker, struct doc parameter, struct doc *list)
{
    struct tree *tree = &maker->tree;
    struct doc reference = doc_object(), name;

    if (!is_shared(&parameter)) {
        tree_append(tree, list, parameter);
        return;
    }
    name = shared_name(tree, &parameter);
    if (tree->err == ERR_OK) {
        tree_set_bytes(tree, &maker->parameters, doc_bytes(&name), parameter);
        tree_set(tree, &reference, "$ref",
            tree_format(tree, "#/parameters/%.*s", TEXT_OF(doc_bytes(&name))));
        tree_append(tree, list, reference);
    }
}

/* What 3.0 has in a schema of its own stands in the parameter itself. */
static void add_parameters(struct maker *maker, const struct doc *parameters, struct doc *list)
{
    for (uint32_t i = 0; i < tree_count(parameters); i++) {
        struct doc made = tree_shallow(&maker->tree, &parameters->elements[i]);
        const struct doc *schema = tree_at(&parameters->elements[i], "schema");
        (void)doc_object_remove(&made, bytes_of_string("schema"));
        for (uint32_t j = 0; j < tree_count(schema); j++) {
            tree_set_bytes(
                &maker->tree, &made, doc_key(&schema->members[j]), schema->members[j].value);
        }
        add_parameter(maker, made, list);
    }
}

static void add_body(struct maker *maker, const struct doc *body, struct doc *list)
{
    struct tree *tree = &maker->tree;
    struct doc made = doc_object();

    tree_set(tree, &made, "name", doc_text("body"));
    tree_set(tree, &made, "in", doc_text("body"));
    if (tree_is_true(body, "required")) {
        tree_set(tree, &made, "required", doc_bool(true));
    }
    tree_set(tree, &made, "schema", convert_schema(tree, schema_of(tree_at(body, "content"))));
    add_parameter(maker, made, list);
}

/* -- Operations -------------------------------------------------------------------------------- */

static struct doc convert_responses(struct tree *tree, const struct doc *responses)
{
    struct doc made = doc_object();

    for (uint32_t i = 0; i < responses->count; i++) {
        const struct doc_member *response = &responses->members[i];
        const struct doc *content = tree_at(&response->value, "content");
        struct doc one = tree_shallow(tree, &response->value);
        if (content != NULL) {
            (void)doc_object_remove(&one, bytes_of_string("content"));
            tree_set(tree, &one, "schema", convert_schema(tree, schema_of(content)));
        }
        tree_set_bytes(tree, &made, doc_key(response), one);
    }
    return made;
}

static struct doc convert_operation(struct maker *maker, const struct doc *operation)
{
    struct tree *tree = &maker->tree;
    const struct doc *body = tree_at(operation, "requestBody");
    const struct doc *answer =
        doc_get(tree_at(tree_at(operation, "responses"), "200"), bytes_of_string("content"));
    struct doc made = tree_shallow(tree, operation);
    struct doc parameters = doc_array(), produced = types_of(tree, answer), consumed = doc_array();

    if (tree_at(operation, "x-kubernetes-action") == NULL) {
        consumed = produced; /* Discovery. */
    } else if (text_is(tree_text(operation, "x-kubernetes-action"), "patch")) {
        consumed = types_of(tree, tree_at(body, "content"));
    } else {
        tree_append(tree, &consumed, doc_text("*/*"));
    }
    (void)doc_object_remove(&made, bytes_of_string("requestBody"));
    (void)doc_object_remove(&made, bytes_of_string("parameters"));
    if (body != NULL) {
        add_body(maker, body, &parameters);
    }
    add_parameters(maker, tree_at(operation, "parameters"), &parameters);
    if (parameters.count > 0) {
        tree_set(tree, &made, "parameters", parameters);
    }
    tree_set(tree, &made, "consumes", consumed);
    tree_set(tree, &made, "produces", produced);
    tree_set(tree, &made, "schemes", tree_strings(tree, (const char *const[]){"https", NULL}));
    tree_set(tree, &made, "responses", convert_responses(tree, tree_at(operation, "responses")));
    return made;
}

static struct doc convert_path(struct maker *maker, const struct doc *item)
{
    struct doc made = doc_object();

    for (uint32_t i = 0; maker->tree.err == ERR_OK && i < item->count; i++) {
        const struct doc *value = &item->members[i].value;
        struct doc converted = doc_array();
        if (value->type == DOC_ARRAY) {
            add_parameters(maker, value, &converted);
        } else {
            converted = convert_operation(maker, value);
        }
        tree_set_bytes(&maker->tree, &made, doc_key(&item->members[i]), converted);
    }
    return made;
}

/* -- The document ------------------------------------------------------------------------------ */

/* The paths of all documents of 3.0. */
static struct doc all_paths(struct tree *tree)
{
    struct doc places = openapi_v3_places(tree);
    struct doc all = doc_object();

    for (uint32_t i = 0; tree->err == ERR_OK && i < places.count; i++) {
        struct doc paths = openapi_v3_paths(tree, doc_bytes(&places.elements[i]));
        for (uint32_t j = 0; j < paths.count; j++) {
            tree_set_bytes(tree, &all, doc_key(&paths.members[j]), paths.members[j].value);
        }
    }
    return all;
}

/* The token by which all requests are allowed. */
static void set_security(struct tree *tree, struct doc *made)
{
    struct doc schemes = doc_object(), needed = doc_object(), list = doc_array();

    tree_set(tree, &schemes, OPENAPI_TOKEN, openapi_paths_token(tree));
    tree_set(tree, &needed, OPENAPI_TOKEN, doc_array());
    tree_append(tree, &list, needed);
    tree_set(tree, made, "securityDefinitions", schemes);
    tree_set(tree, made, "security", list);
}

static struct doc convert_paths(struct maker *maker, const struct doc *source)
{
    struct doc paths = doc_object();

    for (uint32_t i = 0; maker->tree.err == ERR_OK && i < source->count; i++) {
        tree_set_bytes(&maker->tree, &paths, doc_key(&source->members[i]),
            convert_path(maker, &source->members[i].value));
    }
    return paths;
}

enum err openapi_v2_json_document(struct arena *arena, struct doc *out_doc)
{
    struct maker maker = {.parameters = doc_object()};
    struct tree *tree = &maker.tree;
    struct doc made = doc_object(), paths, source;

    tree_init(tree, arena);
    source = all_paths(tree);
    paths = convert_paths(&maker, &source);
    if (tree->err != ERR_OK) {
        return tree->err;
    }
    tree_set(tree, &made, "swagger", doc_text("2.0"));
    tree_set(tree, &made, "info", openapi_paths_info(tree));
    tree_set(tree, &made, "paths", paths);
    tree_set(tree, &made, "definitions", openapi_v3_definitions(tree, &source, DEFINITIONS));
    tree_set(tree, &made, "parameters", maker.parameters);
    set_security(tree, &made);
    if (tree->err == ERR_OK) {
        *out_doc = made;
    }
    return tree->err;
}

struct doc openapi_v2_json_paths(struct tree *tree, const struct doc *source)
{
    struct maker maker = {.tree = *tree, .parameters = doc_object()};
    struct doc paths = convert_paths(&maker, source);

    *tree = maker.tree;
    return paths;
}
