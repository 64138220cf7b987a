/* SPDX-License-Identifier: Apache-2.0 */
#include "api/registered/registered_discovery.h"

#include "api/registered/registered_discovery_impl.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "schema/field/field.h"
#include "schema/schema.h"
#include "state/registry/type_registry.h"

struct bytes extension_name(const struct object *service)
{
    struct object_key key = {0};

    (void)!object_key_decode(object_key_encoded(service), &key);
    return key.name;
}

struct extension *extension_find(
    const struct exchange_shared *shared, struct bytes group, struct bytes version)
{
    for (struct list *link = shared->registered.next; link != &shared->registered;
         link = link->next) {
        struct bytes rest = extension_name(extension_of(link)->service), first;

        if (text_next(&rest, '.', &first) && bytes_are_equal(first, version) &&
            bytes_are_equal(rest, group)) {
            return extension_of(link);
        }
    }
    return NULL;
}

bool registered_discovery_is_local(const struct view *view, const struct doc *spec)
{
    struct bytes group = GET_TEXT(spec, APIServiceSpec.group),
                 version = GET_TEXT(spec, APIServiceSpec.version);
    size_t count;
    const struct schema_group_version *builtin = schema_group_versions(&count);

    for (size_t i = 0; i < count; i++) {
        if (text_is(group, builtin[i].group) && text_is(version, builtin[i].version)) {
            return true;
        }
    }
    return registry_serves(view, group, version);
}

bool registered_discovery_is_known(
    const struct exchange_shared *shared, struct bytes group, struct bytes version)
{
    const struct extension *extension = extension_find(shared, group, version);

    return extension != NULL && extension->is_known;
}

/* -- From an APIResourceList to aggregated discovery ------------------------------------------- */

static void copy_list(struct tree *tree, struct doc *to, const struct doc *from, const char *key)
{
    const struct doc *list = tree_at(from, key);
    struct doc strings = doc_array();

    for (uint32_t i = 0; list != NULL && list->type == DOC_ARRAY && i < list->count; i++) {
        if (list->elements[i].type == DOC_STRING) {
            tree_append(tree, &strings, list->elements[i]);
        }
    }
    if (strings.count > 0 || strcmp(key, "verbs") == 0) {
        tree_set(tree, to, key, strings);
    }
}

/* Set responseKind and verbs, the fields that resource and subresource entries share. */
static void describe_response(struct tree *tree, struct doc *to, const struct doc *resource)
{
    struct doc kind = doc_object();

    tree_set(tree, &kind, "group", doc_string(GET_TEXT(resource, APIResource.group)));
    tree_set(tree, &kind, "version", doc_string(GET_TEXT(resource, APIResource.version)));
    tree_set(tree, &kind, "kind", doc_string(GET_TEXT(resource, APIResource.kind)));
    tree_set(tree, to, "responseKind", kind);
    copy_list(tree, to, resource, "verbs");
}

/* `resources` maps names to entries. A subresource may lack a parent resource, as in the custom
 * metrics API. */
static void add_resource(struct tree *tree, struct doc *resources, const struct doc *resource)
{
    struct bytes part = GET_TEXT(resource, APIResource.name), name;
    struct doc entry, subresource = doc_object(), subresources = doc_array();

    if (!text_next(&part, '/', &name)) {
        return;
    }
    entry = doc_get(resources, name) != NULL ? *doc_get(resources, name) : doc_object();
    if (entry.count == 0 || part.size == 0) {
        tree_set(tree, &entry, "resource", doc_string(name));
        tree_set(tree, &entry, "scope",
            doc_text(GET_BOOL(resource, APIResource.namespaced) ? "Namespaced" : "Cluster"));
        tree_set(tree, &entry, "singularResource",
            doc_string(GET_TEXT(resource, APIResource.singularName)));
        describe_response(tree, &entry, part.size == 0 ? resource : NULL);
    }
    if (part.size == 0) {
        copy_list(tree, &entry, resource, "shortNames");
        copy_list(tree, &entry, resource, "categories");
    } else {
        tree_set(tree, &subresource, "subresource", doc_string(part));
        describe_response(tree, &subresource, resource);
        subresources = tree_at(&entry, "subresources") != NULL ? *tree_at(&entry, "subresources")
                                                               : subresources;
        tree_append(tree, &subresources, subresource);
        tree_set(tree, &entry, "subresources", subresources);
    }
    tree_set_bytes(tree, resources, name, entry);
}

const struct doc *extension_resources(
    const struct buffer *text, struct arena *arena, struct doc *out_list)
{
    const struct doc *resources =
        text->size > 0 && doc_json_decode(buffer_bytes(text), arena, out_list, NULL) == ERR_OK
            ? GET(out_list, APIResourceList.resources)
            : NULL;

    return resources != NULL && resources->type == DOC_ARRAY ? resources : NULL;
}

struct doc registered_discovery_describe(const struct exchange_shared *shared, struct tree *tree,
    struct bytes group, struct bytes version)
{
    const struct extension *extension = extension_find(shared, group, version);
    struct doc entry = doc_object(), by_name = doc_object(), resources = doc_array(), list;
    const struct doc *listed =
        extension == NULL ? NULL : extension_resources(&extension->resources, tree->arena, &list);

    FOR_EACH (item, listed) {
        add_resource(tree, &by_name, item);
    }
    for (uint32_t i = 0; i < by_name.count; i++) {
        tree_append(tree, &resources, by_name.members[i].value);
    }
    tree_set(tree, &entry, "version", doc_string(version));
    if (resources.count > 0) {
        tree_set(tree, &entry, "resources", resources);
    }
    tree_set(tree, &entry, "freshness",
        doc_text(listed != NULL && extension->is_fresh ? "Current" : "Stale"));
    return entry;
}
