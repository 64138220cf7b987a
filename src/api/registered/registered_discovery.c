/* SPDX-License-Identifier: Apache-2.0 */
#include "api/registered/registered_discovery.h"

#include <stdlib.h>

#include "api/exchange_registered.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "state/object_doc.h"
#include "state/registry/type_registry.h"

enum { RETRY_MS = 5000, SCRATCH_MAX = 32 << 20 };

/* What is known of one APIService. */
struct extension {
    struct list link;
    struct exchange_shared *shared;
    struct object *service;
    struct exchange *request; /* NULL: none is under way. */
    struct buffer received;
    struct buffer resources; /* The last APIResourceList, as JSON. */
    uint64_t due_ms;         /* Of the next request, or of the end of this one. */
    bool is_known;
    bool is_fresh;
    bool is_listed; /* In the view, as of this tick. */
};

static struct extension *entry_of(struct list *link)
{
    return LIST_ITEM(link, struct extension, link);
}

static struct bytes name_of(const struct object *service)
{
    struct object_key key = {0};

    (void)!object_key_decode(object_key_encoded(service), &key);
    return key.name;
}

/* An APIService is named VERSION.GROUP. */
static struct extension *find(
    const struct exchange_shared *shared, struct bytes group, struct bytes version)
{
    for (struct list *link = shared->registered.next; link != &shared->registered;
         link = link->next) {
        struct bytes rest = name_of(entry_of(link)->service), first;

        if (text_next(&rest, '.', &first) && bytes_are_equal(first, version) &&
            bytes_are_equal(rest, group)) {
            return entry_of(link);
        }
    }
    return NULL;
}

bool registered_discovery_is_local(const struct view *view, const struct doc *spec)
{
    struct bytes group = tree_text(spec, "group"), version = tree_text(spec, "version");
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
    const struct extension *entry = find(shared, group, version);

    return entry != NULL && entry->is_known;
}

/* -- From an APIResourceList to aggregated discovery ------------------------------------------- */

static void copy_list(struct tree *tree, struct doc *to, const struct doc *from, const char *key)
{
    const struct doc *list = tree_at(from, key);
    struct doc words = doc_array();

    for (uint32_t i = 0; list != NULL && list->type == DOC_ARRAY && i < list->count; i++) {
        if (list->elements[i].type == DOC_STRING) {
            tree_append(tree, &words, list->elements[i]);
        }
    }
    if (words.count > 0 || strcmp(key, "verbs") == 0) {
        tree_set(tree, to, key, words);
    }
}

/* Add what resources and subresources have in common. */
static void describe_response(struct tree *tree, struct doc *to, const struct doc *resource)
{
    struct doc kind = doc_object();

    tree_set(tree, &kind, "group", doc_string(tree_text(resource, "group")));
    tree_set(tree, &kind, "version", doc_string(tree_text(resource, "version")));
    tree_set(tree, &kind, "kind", doc_string(tree_text(resource, "kind")));
    tree_set(tree, to, "responseKind", kind);
    copy_list(tree, to, resource, "verbs");
}

/* `resources` is an object by name. A subresource need not have a parent: custom metrics do not. */
static void add_resource(struct tree *tree, struct doc *resources, const struct doc *resource)
{
    struct bytes part = tree_text(resource, "name"), name;
    struct doc made, subresource = doc_object(), subresources = doc_array();

    if (!text_next(&part, '/', &name)) {
        return;
    }
    made = doc_get(resources, name) != NULL ? *doc_get(resources, name) : doc_object();
    if (made.count == 0 || part.size == 0) {
        tree_set(tree, &made, "resource", doc_string(name));
        tree_set(tree, &made, "scope",
            doc_text(tree_is_true(resource, "namespaced") ? "Namespaced" : "Cluster"));
        tree_set(tree, &made, "singularResource", doc_string(tree_text(resource, "singularName")));
        describe_response(tree, &made, part.size == 0 ? resource : NULL);
    }
    if (part.size == 0) {
        copy_list(tree, &made, resource, "shortNames");
        copy_list(tree, &made, resource, "categories");
    } else {
        tree_set(tree, &subresource, "subresource", doc_string(part));
        describe_response(tree, &subresource, resource);
        subresources =
            tree_at(&made, "subresources") != NULL ? *tree_at(&made, "subresources") : subresources;
        tree_append(tree, &subresources, subresource);
        tree_set(tree, &made, "subresources", subresources);
    }
    tree_set_bytes(tree, resources, name, made);
}

/* The resources of the list; NULL if it is none. */
static const struct doc *decode(
    const struct buffer *text, struct arena *arena, struct doc *out_list)
{
    const struct doc *resources =
        text->size > 0 && doc_json_decode(buffer_bytes(text), arena, out_list, NULL) == ERR_OK
            ? tree_at(out_list, "resources")
            : NULL;

    return resources != NULL && resources->type == DOC_ARRAY ? resources : NULL;
}

struct doc registered_discovery_describe(const struct exchange_shared *shared, struct tree *tree,
    struct bytes group, struct bytes version)
{
    const struct extension *entry = find(shared, group, version);
    struct doc made = doc_object(), by_name = doc_object(), resources = doc_array(), list;
    const struct doc *listed = entry == NULL ? NULL : decode(&entry->resources, tree->arena, &list);

    for (uint32_t i = 0; i < tree_count(listed); i++) {
        add_resource(tree, &by_name, &listed->elements[i]);
    }
    for (uint32_t i = 0; i < by_name.count; i++) {
        tree_append(tree, &resources, by_name.members[i].value);
    }
    tree_set(tree, &made, "version", doc_string(version));
    if (resources.count > 0) {
        tree_set(tree, &made, "resources", resources);
    }
    tree_set(tree, &made, "freshness",
        doc_text(listed != NULL && entry->is_fresh ? "Current" : "Stale"));
    return made;
}

/* -- Requests ---------------------------------------------------------------------------------- */

static void on_ended(void *data)
{
    AUTO(arena_deinit) struct arena scratch = {0};
    struct extension *entry = data;
    const struct exchange_reply *reply = exchange_reply(entry->request);
    struct doc list;

    arena_init(&scratch, SCRATCH_MAX);
    entry->is_known = true;
    entry->is_fresh =
        reply->code == 200 && !reply->is_cut && decode(&entry->received, &scratch, &list) != NULL;
    entry->due_ms = env_now_ms(entry->shared->env) +
                    (entry->is_fresh ? REGISTERED_DISCOVERY_REFRESH_MS : RETRY_MS);
    if (entry->is_fresh) {
        buffer_deinit(&entry->resources);
        entry->resources = entry->received;
        entry->received = (struct buffer){0};
    }
    buffer_deinit(&entry->received);
    exchange_destroy(&entry->request);
}

static void on_streamed(void *data, struct bytes chunk)
{
    struct extension *entry = data;

    if (chunk.size > 0 && buffer_append(&entry->received, chunk.base, chunk.size) != ERR_OK) {
        exchange_reply(entry->request)->code = 0;
    }
}

static size_t queued(void *data)
{
    (void)data;
    return 0;
}

static void on_wanted(void *data)
{
    (void)data;
}

static const struct exchange_sink sink = {.on_replied = on_ended,
    .on_streamed = on_streamed,
    .on_ended = on_ended,
    .queued = queued,
    .on_wanted = on_wanted};

/* Ask as the user that Kubernetes' aggregator has. */
static void ask(struct extension *entry)
{
    struct exchange *request = exchange_create(entry->shared, &sink, entry);
    struct exchange_registration *registration =
        request == NULL ? NULL : arena_alloc(&request->arena, sizeof *registration);

    entry->due_ms = env_now_ms(entry->shared->env) + REGISTERED_DISCOVERY_TIMEOUT_MS;
    if (registration == NULL) {
        exchange_destroy(&request);
        return;
    }
    *registration = (struct exchange_registration){.group = name_of(entry->service)};
    (void)text_next(&registration->group, '.', &registration->version);
    request->registration = registration;
    request->head.method = bytes_of_string("GET");
    request->head.target = text_format(&request->arena, "/apis/%.*s/%.*s",
        TEXT_OF(registration->group), TEXT_OF(registration->version));
    request->head.headers[request->head.headers_count++] = (struct http_header){
        .name = bytes_of_string("Accept"), .value = bytes_of_string("application/json")};
    request->actor.user = bytes_of_string("system:kube-aggregator");
    request->actor.groups[request->actor.groups_count++] = bytes_of_string("system:masters");
    request->actor.source = bytes_of_string("127.0.0.1");
    buffer_init(&entry->received, REGISTERED_DISCOVERY_SIZE_MAX);
    entry->request = request;
    exchange_ask_registered(request);
}

static bool is_available(const struct view *view, const struct object *service)
{
    AUTO(arena_deinit) struct arena scratch = {0};
    struct doc doc;

    arena_init(&scratch, SCRATCH_MAX);
    return object_doc_of(service, builtin_kind(KIND_API_SERVICE), 0, &scratch, &doc) == ERR_OK &&
           tree_at(&doc, "spec.service") != NULL &&
           text_is(tree_text(tree_at(&doc, "status.conditions.0"), "status"), "True") &&
           !registered_discovery_is_local(view, tree_at(&doc, "spec"));
}

static void drop(struct extension *entry)
{
    list_remove(&entry->link);
    exchange_destroy(&entry->request);
    buffer_deinit(&entry->received);
    buffer_deinit(&entry->resources);
    object_unref(entry->service);
    free(entry);
}

/* A changed APIService starts with a new entry. */
static void follow(struct exchange_shared *shared, struct object *service)
{
    struct bytes group = name_of(service), version = bytes_of(NULL, 0);
    uint64_t now_ms = env_now_ms(shared->env);
    struct extension *entry;

    (void)text_next(&group, '.', &version);
    entry = find(shared, group, version);
    if (entry != NULL && entry->service != service) {
        drop(entry);
        entry = NULL;
    }
    if (entry == NULL) {
        entry = calloc(1, sizeof *entry);
        CHECK(entry != NULL);
        *entry = (struct extension){.shared = shared, .service = object_ref(service)};
        list_push_back(&shared->registered, &entry->link);
    }
    entry->is_listed = true;
    if (now_ms < entry->due_ms) {
        return;
    }
    if (entry->request != NULL) {
        exchange_reply(entry->request)->is_cut = true;
        on_ended(entry);
    } else if (is_available(shared->window.view, service)) {
        ask(entry);
    } else {
        entry->due_ms = now_ms + REGISTERED_DISCOVERY_REFRESH_MS;
    }
}

static void drop_unlisted(struct exchange_shared *shared)
{
    struct list *next;

    for (struct list *link = shared->registered.next; link != &shared->registered; link = next) {
        next = link->next;
        if (entry_of(link)->is_listed) {
            entry_of(link)->is_listed = false;
        } else {
            drop(entry_of(link));
        }
    }
}

void registered_discovery_tick(struct exchange_shared *shared)
{
    const struct schema_kind *kind = builtin_kind(KIND_API_SERVICE);
    struct object_key_range range;
    struct object *service;
    struct view_list list;

    if (object_key_range_of(bytes_of_string(kind->group), bytes_of_string(kind->plural),
            bytes_of(NULL, 0), &range) == ERR_OK &&
        view_list_init(&list, shared->window.view, &range, bytes_of(NULL, 0), 0) == ERR_OK) {
        while ((service = view_list_next(&list)) != NULL) {
            follow(shared, service);
        }
    }
    drop_unlisted(shared);
}

void registered_discovery_deinit(struct exchange_shared *shared)
{
    drop_unlisted(shared); /* Between ticks none is listed. */
}
