/* SPDX-License-Identifier: Apache-2.0 */
#include "api/client/api_resources.h"

#include <stdlib.h>

#include "base/text.h"
#include "schema/builtin.h"
#include "schema/field/field.h"

enum { ARENA_MAX = 64 << 20, TIMEOUT_MS = 30000 };

struct api_resources {
    struct api_client *client;
    struct api_request *request;
    api_resources_fn on_done;
    api_resources_skip_fn is_skipped;
    void *data;
    struct arena arena;
    struct tree tree;
    struct doc versions; /* Such as "apps/v1"; the preferred one of a group comes first. */
    uint32_t next;
    struct api_resource current; /* The group version that is being read. */
    struct api_resource items[API_RESOURCES_MAX];
    size_t count;
};

static bool is_plain(struct bytes name)
{
    for (size_t i = 0; i < name.size; i++) {
        if (name.base[i] == '\0' ||
            strchr("abcdefghijklmnopqrstuvwxyz0123456789.-", name.base[i]) == NULL) {
            return false;
        }
    }
    return true;
}

static struct bytes keep(struct api_resources *resources, struct bytes text)
{
    struct doc copy = tree_copy_text(&resources->tree, text);

    return copy.type == DOC_STRING ? doc_bytes(&copy) : bytes_of_string("");
}

static int rank_of(const struct schema_kind *kind)
{
    if (kind == NULL) {
        return 0;
    }
    return kind == builtin_kind(kind->builtin) ? 2 : 1;
}

static void add(struct api_resources *resources, const struct api_resource *resource)
{
    for (size_t i = resources->count;
         resource->plural.size > 0 && i > 0 &&
         bytes_are_equal(resources->items[i - 1].group, resource->group);
         i--) {
        struct api_resource *known = &resources->items[i - 1];

        if (bytes_are_equal(known->plural, resource->plural)) {
            *known = rank_of(resource->kind) > rank_of(known->kind) ? *resource : *known;
            return;
        }
    }
    if (resources->count == API_RESOURCES_MAX) {
        resources->tree.err = ERR_TOO_MANY;
        return;
    }
    resources->items[resources->count++] = *resource;
}

static void add_listed(struct api_resources *resources, const struct doc *listed)
{
    const struct doc list = doc_text("list"), watch = doc_text("watch"),
                     delete = doc_text("delete");
    const struct doc *verbs = GET(listed, APIResource.verbs);
    struct api_resource resource = resources->current;

    if (verbs == NULL || verbs->type != DOC_ARRAY || !tree_has(verbs, &list) ||
        !tree_has(verbs, &watch) || !is_plain(GET_TEXT(listed, APIResource.name))) {
        return;
    }
    resource.plural = keep(resources, GET_TEXT(listed, APIResource.name));
    resource.kind_name = keep(resources, GET_TEXT(listed, APIResource.kind));
    resource.is_namespaced = GET_BOOL(listed, APIResource.namespaced);
    resource.can_delete = tree_has(verbs, &delete);
    resource.kind = schema_resource_find(resource.group, resource.version, resource.plural);
    add(resources, &resource);
}

static uint32_t count_of(const struct doc *array)
{
    return array != NULL && array->type == DOC_ARRAY ? array->count : 0;
}

static void on_described(void *data, const struct api_outcome *outcome);

static void request_next(struct api_resources *resources)
{
    struct api_ask ask = {
        .method = "GET", .timeout_ms = TIMEOUT_MS, .on_answered = on_described, .data = resources};
    struct api_resource *current = &resources->current;
    struct error error = {0};
    enum err err = resources->tree.err;

    while (err == ERR_OK && resources->next < resources->versions.count) {
        *current = (struct api_resource){
            .version = doc_bytes(&resources->versions.elements[resources->next++]),
            .plural = bytes_of_string("")};
        (void)text_next(&current->version, '/', &current->group);
        if (resources->is_skipped != NULL && resources->is_skipped(resources->data, current)) {
            continue;
        }
        ask.target =
            (const char *)api_resource_path(current, bytes_of(NULL, 0), &resources->arena).base;
        err = ask.target == NULL ? ERR_MALFORMED
                                 : api_client_ask(resources->client, &ask, &resources->request);
        if (err == ERR_OK) {
            return;
        }
    }
    if (err == ERR_TOO_MANY) {
        (void)error_set(&error, err, "the server has more than %d resources", API_RESOURCES_MAX);
    } else if (err != ERR_OK) {
        (void)error_set(&error, err, "cannot read the API's discovery: %s", err_text(err));
    }
    resources->on_done(resources->data, &error);
}

static void on_described(void *data, const struct api_outcome *outcome)
{
    struct api_resources *resources = data;
    const struct doc *listed = GET(outcome->doc, APIResourceList.resources);

    resources->request = NULL;
    if (outcome->result != ERR_OK && outcome->result != ERR_NOT_FOUND) {
        resources->current.failure = keep(resources, bytes_of_string(outcome->text));
        add(resources, &resources->current);
    }
    for (uint32_t i = 0; i < count_of(listed); i++) {
        add_listed(resources, &listed->elements[i]);
    }
    request_next(resources);
}

/* events.k8s.io is another form of the core group's Events. */
static bool is_left_out(struct bytes group)
{
    static const char *const groups[] = {"custom.metrics.k8s.io", "events.k8s.io",
        "external.metrics.k8s.io", "metrics.k8s.io", "reckon.dev", NULL};

    return schema_list_has(groups, group);
}

static void on_groups(void *data, const struct api_outcome *outcome)
{
    struct api_resources *resources = data;
    const struct doc *groups = GET(outcome->doc, APIGroupList.groups);
    struct tree *tree = &resources->tree;
    struct error error = {0};

    resources->request = NULL;
    if (outcome->result != ERR_OK || count_of(groups) == 0) {
        (void)error_set(&error, outcome->code == 0 ? ERR_UNAVAILABLE : ERR_REFUSED, "GET /apis: %s",
            outcome->result != ERR_OK ? outcome->text : "this is not a Kubernetes API");
        resources->on_done(resources->data, &error);
        return;
    }
    tree_append(tree, &resources->versions, doc_text("/v1"));
    for (uint32_t i = 0; i < groups->count; i++) {
        const struct doc *versions = GET(&groups->elements[i], APIGroup.versions);

        for (uint32_t j = 0;
             j < count_of(versions) && !is_left_out(GET_TEXT(&groups->elements[i], APIGroup.name));
             j++) {
            tree_append(tree, &resources->versions,
                tree_copy_text(
                    tree, GET_TEXT(&versions->elements[j], GroupVersionForDiscovery.groupVersion)));
        }
    }
    request_next(resources);
}

enum err api_resources_create(struct api_client *client, api_resources_fn on_done, void *data,
    struct api_resources **out_resources)
{
    struct api_resources *resources = calloc(1, sizeof *resources);
    const struct api_ask ask = {.method = "GET",
        .target = "/apis",
        .timeout_ms = TIMEOUT_MS,
        .on_answered = on_groups,
        .data = resources};
    enum err err;

    if (resources == NULL) {
        return ERR_NO_MEMORY;
    }
    resources->client = client;
    resources->on_done = on_done;
    resources->data = data;
    resources->versions = doc_array();
    arena_init(&resources->arena, ARENA_MAX);
    tree_init(&resources->tree, &resources->arena);
    err = api_client_ask(client, &ask, &resources->request);
    if (err != ERR_OK) {
        api_resources_destroy(&resources);
        return err;
    }
    *out_resources = resources;
    return ERR_OK;
}

void api_resources_skip(struct api_resources *resources, api_resources_skip_fn is_skipped)
{
    resources->is_skipped = is_skipped;
}

void api_resources_destroy(struct api_resources **pointer)
{
    struct api_resources *resources = *pointer;

    *pointer = NULL;
    if (resources != NULL) {
        api_client_cancel(resources->client, &resources->request);
        arena_deinit(&resources->arena);
        free(resources);
    }
}

const struct api_resource *api_resources_at(const struct api_resources *resources, size_t index)
{
    return index < resources->count ? &resources->items[index] : NULL;
}

struct bytes api_resource_path(
    const struct api_resource *resource, struct bytes namespace, struct arena *arena)
{
    bool is_inside = resource->is_namespaced && namespace.size > 0;

    if (!is_plain(resource->group) || !is_plain(resource->version) || !is_plain(resource->plural) ||
        !is_plain(namespace)) {
        return bytes_of(NULL, 0);
    }
    namespace = is_inside ? namespace : bytes_of_string("");
    return text_format(arena, "%s%.*s/%.*s%s%.*s%s%.*s",
        resource->group.size > 0 ? "/apis/" : "/api", TEXT_OF(resource->group),
        TEXT_OF(resource->version), is_inside ? "/namespaces/" : "", TEXT_OF(namespace),
        resource->plural.size > 0 ? "/" : "", TEXT_OF(resource->plural));
}

struct bytes api_resource_name(const struct api_resource *resource, struct arena *arena)
{
    if (resource->plural.size == 0) {
        return text_format(arena, "%.*s%s%.*s", TEXT_OF(resource->group),
            resource->group.size > 0 ? "/" : "", TEXT_OF(resource->version));
    }
    return text_format(arena, "%.*s%s%.*s", TEXT_OF(resource->plural),
        resource->group.size > 0 ? "." : "", TEXT_OF(resource->group));
}

struct bytes api_resource_version(const struct doc *definition)
{
    const struct doc *versions = GET(definition, CustomResourceDefinition.spec.versions);
    struct bytes chosen = {0};

    for (uint32_t i = 0; i < count_of(versions); i++) {
        const struct doc *version = &versions->elements[i];

        if (GET_BOOL(version, CustomResourceDefinitionVersion.served) &&
            (chosen.size == 0 || GET_BOOL(version, CustomResourceDefinitionVersion.storage))) {
            chosen = GET_TEXT(version, CustomResourceDefinitionVersion.name);
        }
    }
    return chosen;
}
