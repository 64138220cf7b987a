/* SPDX-License-Identifier: Apache-2.0 */
#include "server/config/manifest_file.h"

#include "api/http/url.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "base/try.h"
#include "base/yaml_source.h"
#include "schema/field/field.h"

#define QUERY "?fieldManager=reckon-manifests&force=true&fieldValidation=Strict"

bool manifest_file_is_named(const char *name)
{
    const char *dot = strrchr(name, '.');
    struct bytes end = bytes_of_string(dot != NULL ? dot : "");

    return text_is_alike(end, ".yaml") || text_is_alike(end, ".yml") || text_is_alike(end, ".json");
}

/* -- Objects ----------------------------------------------------------------------------------- */

static enum err add_object(struct tree *tree, struct doc *objects, const struct doc *object,
    bool is_loose, struct error *error)
{
    const bool has_name = GET_TEXT(object, Object.metadata.name).size > 0 ||
                          (is_loose && GET_TEXT(object, Object.metadata.generateName).size > 0);

    if (GET_TEXT(object, Object.apiVersion).size == 0 || GET_TEXT(object, Object.kind).size == 0 ||
        !has_name) {
        return error_set(error, ERR_INVALID, "object %u lacks apiVersion, kind or metadata.name",
            objects->count + 1);
    }
    tree_append(tree, objects, *object);
    return tree->err == ERR_OK ? ERR_OK : error_set(error, tree->err, "%s", err_text(tree->err));
}

static bool is_list(const struct doc *doc)
{
    const struct doc *items = doc_get(doc, bytes_of_string("items"));

    return items != NULL && (items->type == DOC_ARRAY || items->type == DOC_NULL) &&
           (!HAS(doc, Object.metadata.name) || TEXT_IS(doc, Object.kind, "List"));
}

/* The API omits the type in the items of a list such as a ConfigMapList. */
static struct doc typed_item(struct tree *tree, const struct doc *list, const struct doc *item)
{
    const struct bytes kind = GET_TEXT(list, ObjectList.kind);
    struct doc typed = tree_shallow(tree, item);

    if (item->type == DOC_OBJECT && kind.size > strlen("List") && !HAS(item, Object.kind)) {
        tree_set_some(tree, &typed, "apiVersion", GET_TEXT(list, ObjectList.apiVersion));
        tree_set_some(tree, &typed, "kind", bytes_of(kind.base, kind.size - strlen("List")));
    }
    return typed;
}

static enum err add_document(struct tree *tree, struct doc *objects, const struct doc *doc,
    bool is_loose, struct error *error)
{
    struct doc stack = doc_array(); /* Lists may contain lists. */
    enum err err = ERR_OK;

    tree_append(tree, &stack, *doc);
    while (err == ERR_OK && stack.count > 0) {
        const struct doc next = stack.elements[--stack.count];
        const struct doc *items = GET(&next, ObjectList.items);

        if (!is_list(&next)) {
            err =
                next.type == DOC_NULL ? ERR_OK : add_object(tree, objects, &next, is_loose, error);
            continue;
        }
        for (uint32_t i = tree_count(items); i-- > 0;) {
            tree_append(tree, &stack, typed_item(tree, &next, &items->elements[i]));
        }
    }
    return tree->err == ERR_OK ? err : error_set(error, tree->err, "%s", err_text(tree->err));
}

/* Take the text of the next JSON object off `rest`, without validating it. */
static bool next_json_object(struct bytes *rest, struct bytes *out_object)
{
    bool is_quoted = false, is_escaped = false;
    size_t size = 1;

    while (rest->size > 0 && rest->base[0] <= ' ') {
        *rest = bytes_of(rest->base + 1, rest->size - 1);
    }
    if (!text_begins(*rest, "{")) {
        return false;
    }
    for (size_t depth = 1; depth > 0 && size < rest->size; size++) {
        const uint8_t character = rest->base[size];

        is_quoted ^= character == '"' && !is_escaped;
        is_escaped = character == '\\' && !is_escaped;
        depth = is_quoted ? depth : depth + (character == '{') - (character == '}');
    }
    *out_object = bytes_of(rest->base, size);
    *rest = bytes_of(rest->base + size, rest->size - size);
    return true;
}

/* Parse `text` as a stream of JSON objects, or return ERR_NOT_FOUND if it may be YAML. A YAML
 * parser alone is not enough, because it rejects such streams and escaped surrogate pairs. */
static enum err read_json(
    struct bytes text, struct tree *tree, struct doc *out_docs, struct error *error)
{
    AUTO(yaml_source_deinit) struct yaml_source source = {0};
    struct bytes object;
    struct doc doc;

    *out_docs = doc_array();
    if (yaml_source_init(&source, text, DOC_SIZE_MAX, NULL) != ERR_OK) {
        return ERR_NOT_FOUND;
    }
    text = source.text;
    while (next_json_object(&text, &object)) {
        struct error cause = {0};

        if (doc_json_decode(object, tree->arena, &doc, &cause) != ERR_OK) {
            return out_docs->count == 0 ? ERR_NOT_FOUND
                                        : error_set(error, ERR_MALFORMED, "JSON object %u: %s",
                                              out_docs->count + 1, cause.text);
        }
        tree_append(tree, out_docs, doc);
    }
    return text.size == 0 && out_docs->count > 0 ? ERR_OK : ERR_NOT_FOUND;
}

enum err manifest_file_read(
    struct bytes text, struct arena *arena, struct doc *out_objects, struct error *error)
{
    return manifest_file_read_loose(text, arena, out_objects, NULL, error);
}

enum err manifest_file_read_loose(struct bytes text, struct arena *arena, struct doc *out_objects,
    struct doc *duplicates, struct error *error)
{
    struct doc objects = doc_array(), docs;
    struct tree tree = {.arena = arena};
    enum err err = read_json(text, &tree, &docs, error);

    if (err == ERR_NOT_FOUND) {
        err = doc_yaml_read_all(text, arena, &docs, duplicates, error);
    }
    TRY(err);
    for (uint32_t i = 0; i < docs.count; i++) {
        TRY(add_document(&tree, &objects, &docs.elements[i], duplicates != NULL, error));
    }
    *out_objects = objects;
    return ERR_OK;
}

/* -- Paths ------------------------------------------------------------------------------------- */

static enum err add_segment(struct buffer *path, struct bytes segment)
{
    TRY(buffer_append(path, "/", 1));
    return url_escape(segment, path);
}

static enum err add_version(struct buffer *path, const struct doc *object)
{
    struct bytes version = GET_TEXT(object, Object.apiVersion), part;
    bool has_group = memchr(version.base, '/', version.size) != NULL;

    TRY(add_segment(path, bytes_of_string(has_group ? "apis" : "api")));
    if (has_group && text_next(&version, '/', &part)) {
        TRY(add_segment(path, part));
    }
    return add_segment(path, version);
}

enum err manifest_file_discovery_path(const struct doc *object, struct buffer *out_path)
{
    TRY(add_version(out_path, object));
    return buffer_append(out_path, "", 1);
}

static const struct doc *find_resource(const struct doc *list, struct bytes kind)
{
    for (uint32_t i = 0; list != NULL && list->type == DOC_ARRAY && i < list->count; i++) {
        struct bytes name = GET_TEXT(&list->elements[i], APIResource.name);

        if (bytes_are_equal(GET_TEXT(&list->elements[i], APIResource.kind), kind) &&
            name.size > 0 && memchr(name.base, '/', name.size) == NULL) {
            return &list->elements[i];
        }
    }
    return NULL;
}

enum err manifest_file_apply_path(
    const struct doc *object, const struct doc *resources, struct buffer *out_path)
{
    const struct doc *resource =
        find_resource(GET(resources, APIResourceList.resources), GET_TEXT(object, Object.kind));
    const struct doc *metadata = GET(object, Object.metadata);
    struct bytes namespace = GET_TEXT(metadata, ObjectMeta.namespace);

    if (resource == NULL) {
        return ERR_NOT_FOUND;
    }
    TRY(add_version(out_path, object));
    if (GET_BOOL(resource, APIResource.namespaced)) {
        TRY(add_segment(out_path, bytes_of_string("namespaces")));
        namespace = namespace.size > 0 ? namespace : bytes_of_string("default");
        TRY(add_segment(out_path, namespace));
    }
    TRY(add_segment(out_path, GET_TEXT(resource, APIResource.name)));
    TRY(add_segment(out_path, GET_TEXT(metadata, ObjectMeta.name)));
    return buffer_append(out_path, QUERY, sizeof QUERY);
}
