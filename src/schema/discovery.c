/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/discovery.h"

#include <stdlib.h>

#include "base/base64.h"
#include "base/sha256.h"
#include "schema/groups/apiextensions/version_order.h"
#include "schema/tree.h"

/* -- The order of resources -------------------------------------------------------------------- */

static bool is_same(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

/* The place among the built-in group versions, of any version if that is NULL; their number if it
 * is not one of them. */
static size_t builtin_place(const char *group, const char *version)
{
    size_t count, place = 0;
    const struct schema_group_version *all = schema_group_versions(&count);

    while (place < count && !(is_same(all[place].group, group) &&
                                (version == NULL || is_same(all[place].version, version)))) {
        place++;
    }
    return place;
}

static int compare_numbers(size_t a, size_t b)
{
    return (a > b) - (a < b);
}

static int compare_resources(const void *a, const void *b)
{
    const struct discovery_resource *left = a, *right = b;
    int order = compare_numbers(left->group_place, right->group_place);

    order = order != 0 ? order : strcmp(left->kind->group, right->kind->group);
    order = order != 0 ? order : compare_numbers(left->version_place, right->version_place);
    order = order != 0 ? order
                       : version_order_compare(bytes_of_string(left->kind->version),
                             bytes_of_string(right->kind->version));
    return order != 0 ? order : strcmp(left->kind->plural, right->kind->plural);
}

static void add_kind(struct discovery *discovery, const struct schema_kind *kind)
{
    discovery->resources[discovery->count++] = (struct discovery_resource){.kind = kind,
        .group_place = builtin_place(kind->group, NULL),
        .version_place = builtin_place(kind->group, kind->version)};
}

enum err discovery_init(struct discovery *discovery, const struct schema_kind *const *custom,
    size_t custom_count, struct arena *arena)
{
    size_t count;
    const struct schema_kind *kinds = schema_kinds(&count);

    *discovery = (struct discovery){.arena = arena,
        .resources = arena_alloc_array(arena, count + custom_count, sizeof *discovery->resources)};
    if (discovery->resources == NULL) {
        return arena_refusal(arena, (count + custom_count) * sizeof *discovery->resources);
    }
    for (size_t i = 0; i < count; i++) {
        if (kinds[i].plural[0] != '\0') {
            add_kind(discovery, &kinds[i]);
        }
    }
    for (size_t i = 0; i < custom_count; i++) {
        add_kind(discovery, custom[i]);
    }
    qsort(discovery->resources, discovery->count, sizeof *discovery->resources, compare_resources);
    return ERR_OK;
}

static const struct schema_kind *kind_at(const struct discovery *discovery, size_t place)
{
    return discovery->resources[place].kind;
}

/* The place of the next group. */
static size_t group_end(const struct discovery *discovery, size_t place)
{
    const char *group = kind_at(discovery, place)->group;

    while (place < discovery->count && is_same(kind_at(discovery, place)->group, group)) {
        place++;
    }
    return place;
}

/* The place of the next group version. */
static size_t version_end(const struct discovery *discovery, size_t place)
{
    const struct schema_kind *first = kind_at(discovery, place);

    while (place < discovery->count && is_same(kind_at(discovery, place)->group, first->group) &&
           is_same(kind_at(discovery, place)->version, first->version)) {
        place++;
    }
    return place;
}

/* -- Groups ------------------------------------------------------------------------------------ */

static struct doc version_entry(struct tree *tree, const struct schema_kind *kind)
{
    struct doc entry = doc_object();

    tree_set(tree, &entry, "groupVersion", tree_format(tree, "%s/%s", kind->group, kind->version));
    tree_set(tree, &entry, "version", doc_text(kind->version));
    return entry;
}

/* The group that begins at `place`, without kind and apiVersion. */
static void add_group(
    struct tree *tree, struct doc *group, const struct discovery *discovery, size_t place)
{
    size_t end = group_end(discovery, place);
    struct doc versions = doc_array();

    for (size_t i = place; i < end; i = version_end(discovery, i)) {
        tree_append(tree, &versions, version_entry(tree, kind_at(discovery, i)));
    }
    tree_set(tree, group, "name", doc_text(kind_at(discovery, place)->group));
    tree_set(tree, group, "versions", versions);
    tree_set(tree, group, "preferredVersion", version_entry(tree, kind_at(discovery, place)));
}

static enum err finish(const struct tree *tree, struct doc made, struct doc *out_doc)
{
    if (tree->err == ERR_OK) {
        *out_doc = made;
    }
    return tree->err;
}

/* The groups' own paths and those of their versions. */
static void add_group_paths(struct tree *tree, const struct discovery *discovery, struct doc *paths)
{
    const char *group = "";

    for (size_t i = group_end(discovery, 0); i < discovery->count; i = version_end(discovery, i)) {
        const struct schema_kind *kind = kind_at(discovery, i);

        if (!is_same(kind->group, group)) {
            group = kind->group;
            tree_append(tree, paths, tree_format(tree, "/apis/%s", group));
        }
        tree_append(tree, paths, tree_format(tree, "/apis/%s/%s", group, kind->version));
    }
}

enum err discovery_paths(const struct discovery *discovery, struct doc *out_doc)
{
    static const char *const before[] = {
        "/.well-known/openid-configuration", "/api", "/api/v1", "/apis", NULL};
    static const char *const behind[] = {"/healthz", "/livez", "/metrics", "/metrics/slis",
        "/metrics/state", "/openapi/v2", "/openapi/v3", "/openid/v1/jwks", "/readyz", "/version",
        NULL};
    struct doc made = doc_object(), paths;
    struct tree tree;

    tree_init(&tree, discovery->arena);
    paths = tree_strings(&tree, before);
    add_group_paths(&tree, discovery, &paths);
    for (size_t i = 0; behind[i] != NULL; i++) {
        tree_append(&tree, &paths, doc_text(behind[i]));
    }
    tree_set(&tree, &made, "paths", paths);
    return finish(&tree, made, out_doc);
}

enum err discovery_core_versions(const char *address, struct arena *arena, struct doc *out_doc)
{
    static const char *const versions[] = {"v1", NULL};
    struct doc made = doc_object(), servers = doc_array(), server = doc_object();
    struct tree tree;

    tree_init(&tree, arena);
    tree_set(&tree, &server, "clientCIDR", doc_text("0.0.0.0/0"));
    tree_set(&tree, &server, "serverAddress", tree_copy_text(&tree, bytes_of_string(address)));
    tree_append(&tree, &servers, server);
    tree_set(&tree, &made, "kind", doc_text("APIVersions"));
    tree_set(&tree, &made, "versions", tree_strings(&tree, versions));
    tree_set(&tree, &made, "serverAddressByClientCIDRs", servers);
    return finish(&tree, made, out_doc);
}

enum err discovery_groups(const struct discovery *discovery, struct doc *out_doc)
{
    struct doc made = doc_object(), groups = doc_array();
    struct tree tree;

    tree_init(&tree, discovery->arena);
    for (size_t i = group_end(discovery, 0); i < discovery->count; i = group_end(discovery, i)) {
        struct doc group = doc_object();

        add_group(&tree, &group, discovery, i);
        tree_append(&tree, &groups, group);
    }
    tree_set(&tree, &made, "kind", doc_text("APIGroupList"));
    tree_set(&tree, &made, "apiVersion", doc_text("v1"));
    tree_set(&tree, &made, "groups", groups);
    return finish(&tree, made, out_doc);
}

enum err discovery_group(const struct discovery *discovery, struct bytes group, struct doc *out_doc)
{
    struct doc made = doc_object();
    struct tree tree;

    tree_init(&tree, discovery->arena);
    for (size_t i = group_end(discovery, 0); i < discovery->count; i++) {
        if (tree_is_word(group, kind_at(discovery, i)->group)) {
            tree_set(&tree, &made, "kind", doc_text("APIGroup"));
            tree_set(&tree, &made, "apiVersion", doc_text("v1"));
            add_group(&tree, &made, discovery, i);
            return finish(&tree, made, out_doc);
        }
    }
    return ERR_NOT_FOUND;
}

/* -- Resources --------------------------------------------------------------------------------- */

/* The kind in the version in which its objects are stored: the first. */
static const struct schema_kind *stored_version(const struct schema_kind *kind)
{
    size_t count;
    const struct schema_kind *kinds = schema_kinds(&count);

    if (kind->custom != NULL) {
        return kind->custom->storage;
    }
    while (!is_same(kinds->group, kind->group) || !is_same(kinds->kind, kind->kind)) {
        kinds++;
    }
    return kinds;
}

/* Changes with what is stored; eight bytes in base64, as clients expect it. */
static struct doc storage_hash(struct tree *tree, const struct schema_kind *kind)
{
    uint8_t digest[SHA256_SIZE];
    struct buffer buffer;
    struct doc name =
        tree_format(tree, "%s/%s/%s", kind->group, stored_version(kind)->version, kind->kind);
    struct doc made = doc_null();

    if (tree->err != ERR_OK) {
        return made;
    }
    buffer_init(&buffer, 64);
    sha256_of(doc_bytes(&name), digest);
    tree->err = base64_encode(bytes_of(digest, 8), &buffer);
    made = tree_copy_text(tree, buffer_bytes(&buffer));
    buffer_deinit(&buffer);
    return made;
}

static void add_words(
    struct tree *tree, struct doc *entry, const char *key, const char *const *words)
{
    if (words[0] != NULL) {
        tree_set(tree, entry, key, tree_strings(tree, words));
    }
}

static void add_subresources(
    struct tree *tree, const struct schema_kind *kind, struct doc *resources)
{
    for (size_t i = 0; i < kind->subresource_count; i++) {
        const struct schema_subresource *subresource = &kind->subresources[i];
        struct doc entry = doc_object();

        tree_set(tree, &entry, "name", tree_format(tree, "%s/%s", kind->plural, subresource->name));
        tree_set(tree, &entry, "singularName", doc_text(""));
        tree_set(tree, &entry, "namespaced", doc_bool(kind->is_namespaced));
        if (subresource->version[0] != '\0') {
            tree_set(tree, &entry, "group", doc_text(subresource->group));
            tree_set(tree, &entry, "version", doc_text(subresource->version));
        }
        tree_set(tree, &entry, "kind", doc_text(subresource->kind));
        tree_set(tree, &entry, "verbs", tree_strings(tree, subresource->verbs));
        tree_append(tree, resources, entry);
    }
}

static void add_resource(struct tree *tree, const struct schema_kind *kind, struct doc *resources)
{
    struct doc entry = doc_object();

    tree_set(tree, &entry, "name", doc_text(kind->plural));
    tree_set(tree, &entry, "singularName", doc_text(kind->singular));
    tree_set(tree, &entry, "namespaced", doc_bool(kind->is_namespaced));
    tree_set(tree, &entry, "kind", doc_text(kind->kind));
    tree_set(tree, &entry, "verbs", tree_strings(tree, kind->verbs));
    add_words(tree, &entry, "shortNames", kind->short_names);
    add_words(tree, &entry, "categories", kind->categories);
    if (kind->list != NULL && schema_list_has(kind->verbs, bytes_of_string("watch"))) {
        tree_set(tree, &entry, "storageVersionHash", storage_hash(tree, kind));
    }
    tree_append(tree, resources, entry);
    add_subresources(tree, kind, resources);
}

enum err discovery_resources(const struct discovery *discovery, struct bytes group,
    struct bytes version, struct doc *out_doc)
{
    struct doc made = doc_object(), resources = doc_array();
    const struct schema_kind *found = NULL;
    struct tree tree;

    tree_init(&tree, discovery->arena);
    for (size_t i = 0; i < discovery->count; i++) {
        const struct schema_kind *kind = kind_at(discovery, i);

        if (tree_is_word(group, kind->group) && tree_is_word(version, kind->version)) {
            add_resource(&tree, kind, &resources);
            found = kind;
        }
    }
    if (found == NULL) {
        return ERR_NOT_FOUND;
    }
    tree_set(&tree, &made, "kind", doc_text("APIResourceList"));
    if (group.size > 0) {
        tree_set(&tree, &made, "apiVersion", doc_text("v1"));
    }
    tree_set(&tree, &made, "groupVersion",
        tree_format(&tree, "%s%s%s", found->group, group.size == 0 ? "" : "/", found->version));
    tree_set(&tree, &made, "resources", resources);
    return finish(&tree, made, out_doc);
}

/* -- Aggregated -------------------------------------------------------------------------------- */

static struct doc response_kind(
    struct tree *tree, const char *group, const char *version, const char *kind)
{
    struct doc made = doc_object();

    tree_set(tree, &made, "group", doc_text(group));
    tree_set(tree, &made, "version", doc_text(version));
    tree_set(tree, &made, "kind", doc_text(kind));
    return made;
}

static struct doc aggregated_resource(struct tree *tree, const struct schema_kind *kind)
{
    struct doc made = doc_object(), below = doc_array();

    for (size_t i = 0; i < kind->subresource_count; i++) {
        const struct schema_subresource *subresource = &kind->subresources[i];
        struct doc entry = doc_object();

        tree_set(tree, &entry, "subresource", doc_text(subresource->name));
        tree_set(tree, &entry, "responseKind",
            kind->custom != NULL && subresource->version[0] == '\0'
                ? response_kind(tree, kind->group, kind->version, kind->kind)
                : response_kind(tree, subresource->group, subresource->version, subresource->kind));
        tree_set(tree, &entry, "verbs", tree_strings(tree, subresource->verbs));
        tree_append(tree, &below, entry);
    }
    tree_set(tree, &made, "resource", doc_text(kind->plural));
    tree_set(tree, &made, "responseKind",
        kind->custom != NULL ? response_kind(tree, kind->group, kind->version, kind->kind)
                             : response_kind(tree, "", "", kind->kind));
    tree_set(tree, &made, "scope", doc_text(kind->is_namespaced ? "Namespaced" : "Cluster"));
    tree_set(tree, &made, "singularResource", doc_text(kind->singular));
    tree_set(tree, &made, "verbs", tree_strings(tree, kind->verbs));
    add_words(tree, &made, "shortNames", kind->short_names);
    add_words(tree, &made, "categories", kind->categories);
    if (kind->subresource_count > 0) {
        tree_set(tree, &made, "subresources", below);
    }
    return made;
}

static struct doc aggregated_version(
    struct tree *tree, const struct discovery *discovery, size_t place)
{
    struct doc made = doc_object(), resources = doc_array();
    size_t end = version_end(discovery, place);

    for (size_t i = place; i < end; i++) {
        tree_append(tree, &resources, aggregated_resource(tree, kind_at(discovery, i)));
    }
    tree_set(tree, &made, "version", doc_text(kind_at(discovery, place)->version));
    tree_set(tree, &made, "resources", resources);
    tree_set(tree, &made, "freshness", doc_text("Current"));
    return made;
}

static struct doc aggregated_group(
    struct tree *tree, const struct discovery *discovery, size_t place)
{
    struct doc made = doc_object(), metadata = doc_object(), versions = doc_array();
    size_t end = group_end(discovery, place);

    tree_set_some(tree, &metadata, "name", bytes_of_string(kind_at(discovery, place)->group));
    for (size_t i = place; i < end; i = version_end(discovery, i)) {
        tree_append(tree, &versions, aggregated_version(tree, discovery, i));
    }
    tree_set(tree, &made, "metadata", metadata);
    tree_set(tree, &made, "versions", versions);
    return made;
}

enum err discovery_aggregated(const struct discovery *discovery, bool is_core, struct doc *out_doc)
{
    struct doc made = doc_object(), items = doc_array();
    struct tree tree;

    tree_init(&tree, discovery->arena);
    for (size_t i = 0; i < discovery->count; i = group_end(discovery, i)) {
        if ((kind_at(discovery, i)->group[0] == '\0') == is_core) {
            tree_append(&tree, &items, aggregated_group(&tree, discovery, i));
        }
    }
    tree_set(&tree, &made, "kind", doc_text("APIGroupDiscoveryList"));
    tree_set(&tree, &made, "apiVersion", doc_text("apidiscovery.k8s.io/v2"));
    tree_set(&tree, &made, "metadata", doc_object());
    tree_set(&tree, &made, "items", items);
    return finish(&tree, made, out_doc);
}
