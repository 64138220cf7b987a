/* SPDX-License-Identifier: Apache-2.0 */
#include "server/config/manifest_file.h"

#include "api/http/url.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "schema/tree.h"

#define QUERY "?fieldManager=reckon-manifests&force=true&fieldValidation=Strict"

bool manifest_file_is_named(const char *name)
{
    const char *dot = strrchr(name, '.');
    struct bytes end = bytes_of_string(dot != NULL ? dot : "");

    return text_is_alike(end, ".yaml") || text_is_alike(end, ".yml") || text_is_alike(end, ".json");
}

/* -- Objects ----------------------------------------------------------------------------------- */

static enum err add_object(
    struct tree *tree, struct doc *objects, const struct doc *object, struct error *error)
{
    if (tree_text(object, "apiVersion").size == 0 || tree_text(object, "kind").size == 0 ||
        tree_text(tree_at(object, "metadata"), "name").size == 0) {
        return error_set(error, ERR_INVALID, "object %u lacks apiVersion, kind or metadata.name",
            objects->count + 1);
    }
    tree_append(tree, objects, *object);
    return tree->err == ERR_OK ? ERR_OK : error_set(error, tree->err, "%s", err_text(tree->err));
}

static enum err add_document(
    struct tree *tree, struct doc *objects, const struct doc *doc, struct error *error)
{
    const struct doc *items = tree_at(doc, "items");
    enum err err = ERR_OK;

    if (items == NULL || items->type != DOC_ARRAY || tree_at(doc, "metadata.name") != NULL) {
        return doc->type == DOC_NULL ? ERR_OK : add_object(tree, objects, doc, error);
    }
    for (uint32_t i = 0; i < items->count && err == ERR_OK; i++) {
        err = add_object(tree, objects, &items->elements[i], error);
    }
    return err;
}

/* YAML parsers refuse some JSON, such as the surrogate pairs in which many tools write an emoji. */
static bool read_json(struct bytes text, struct arena *arena, struct doc *out_doc)
{
    static const char mark[] = "\xef\xbb\xbf";
    struct error ignored = {0};

    if (text_begins(text, mark)) {
        text = bytes_of(text.base + strlen(mark), text.size - strlen(mark));
    }
    if (!text_begins(text, "{")) {
        return false;
    }
    text.base = arena_copy(arena, text);
    return text.base != NULL && doc_json_decode(text, arena, out_doc, &ignored) == ERR_OK;
}

enum err manifest_file_read(
    struct bytes text, struct arena *arena, struct doc *out_objects, struct error *error)
{
    AUTO(doc_yaml_destroy) struct doc_yaml *yaml = NULL;
    struct doc objects = doc_array(), doc;
    struct tree tree;
    enum err err;

    tree_init(&tree, arena);
    if (read_json(text, arena, &doc)) {
        err = add_document(&tree, &objects, &doc, error);
    } else {
        err = doc_yaml_create(text, &yaml, error);
        while (err == ERR_OK) {
            err = doc_yaml_next(yaml, arena, &doc, error);
            err = err == ERR_OK ? add_document(&tree, &objects, &doc, error) : err;
        }
        err = err == ERR_NOT_FOUND ? ERR_OK : err;
    }
    if (err != ERR_OK) {
        return err;
    }
    *out_objects = objects;
    return ERR_OK;
}

/* -- Paths ------------------------------------------------------------------------------------- */

static enum err add_segment(struct buffer *path, struct bytes segment)
{
    enum err err = buffer_append(path, "/", 1);

    return err == ERR_OK ? url_escape(segment, path) : err;
}

static enum err add_version(struct buffer *path, const struct doc *object)
{
    struct bytes version = tree_text(object, "apiVersion"), part;
    bool has_group = memchr(version.base, '/', version.size) != NULL;
    enum err err = add_segment(path, bytes_of_string(has_group ? "apis" : "api"));

    if (err == ERR_OK && has_group && text_next(&version, '/', &part)) {
        err = add_segment(path, part);
    }
    return err == ERR_OK ? add_segment(path, version) : err;
}

enum err manifest_file_discovery_path(const struct doc *object, struct buffer *out_path)
{
    enum err err = add_version(out_path, object);

    return err == ERR_OK ? buffer_append(out_path, "", 1) : err;
}

static const struct doc *find_resource(const struct doc *list, struct bytes kind)
{
    for (uint32_t i = 0; list != NULL && list->type == DOC_ARRAY && i < list->count; i++) {
        struct bytes name = tree_text(&list->elements[i], "name");

        if (bytes_are_equal(tree_text(&list->elements[i], "kind"), kind) && name.size > 0 &&
            memchr(name.base, '/', name.size) == NULL) {
            return &list->elements[i];
        }
    }
    return NULL;
}

enum err manifest_file_apply_path(
    const struct doc *object, const struct doc *resources, struct buffer *out_path)
{
    const struct doc *resource =
        find_resource(tree_at(resources, "resources"), tree_text(object, "kind"));
    const struct doc *metadata = tree_at(object, "metadata");
    struct bytes namespace = tree_text(metadata, "namespace");
    enum err err = resource == NULL ? ERR_NOT_FOUND : add_version(out_path, object);

    if (err == ERR_OK && tree_is_true(resource, "namespaced")) {
        err = add_segment(out_path, bytes_of_string("namespaces"));
        namespace = namespace.size > 0 ? namespace : bytes_of_string("default");
        err = err == ERR_OK ? add_segment(out_path, namespace) : err;
    }
    err = err == ERR_OK ? add_segment(out_path, tree_text(resource, "name")) : err;
    err = err == ERR_OK ? add_segment(out_path, tree_text(metadata, "name")) : err;
    return err == ERR_OK ? buffer_append(out_path, QUERY, sizeof QUERY) : err;
}
