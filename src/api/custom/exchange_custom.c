/* SPDX-License-Identifier: Apache-2.0 */
#include "api/custom/exchange_custom.h"

#include <stdlib.h>

#include "api/exchange_impl.h"
#include "api/exchange_registered.h"
#include "base/check.h"
#include "base/text.h"
#include "state/object_peek.h"
#include "state/registry/registry.h"

struct exchange_custom_held {
    struct exchange_custom_held *next;
    struct object *definition;
};

void exchange_custom_hold(struct exchange *exchange, struct object *definition)
{
    struct exchange_custom *custom = &exchange->custom;
    struct exchange_custom_held *held = malloc(sizeof *held);

    CHECK(held != NULL);
    *held =
        (struct exchange_custom_held){.next = custom->held, .definition = object_ref(definition)};
    custom->held = held;
}

static void hold(struct exchange *exchange, struct object *definition)
{
    if (exchange->custom.definition != definition) {
        exchange_custom_hold(exchange, definition);
        exchange->custom.definition = definition;
    }
}

void exchange_custom_deinit(struct exchange *exchange)
{
    while (exchange->custom.held != NULL) {
        struct exchange_custom_held *held = exchange->custom.held;

        exchange->custom.held = held->next;
        object_unref(held->definition);
        free(held);
    }
}

/* -- Routing ----------------------------------------------------------------------------------- */

static void route_in(struct exchange *exchange, const struct view *view)
{
    struct route_scope scope = {.view = view, .is_past = exchange->past.is_asked};
    struct route *route = &exchange->route;

    route_find_in(&scope, &exchange->url, exchange->head.method, route);
    exchange_registered_find(exchange);
    if (route->kind != NULL && route->kind->custom != NULL) {
        hold(exchange, registry_definition_or_tombstone(
                           view, route->group, bytes_of_string(route->kind->plural)));
    }
}

void exchange_custom_route(struct exchange *exchange)
{
    route_in(exchange, exchange->shared->window.view);
}

static bool depends_on_definitions(const struct route *route)
{
    switch (route->place) {
    case ROUTE_NOWHERE:
    case ROUTE_NO_RESOURCE:
    case ROUTE_GROUP:
    case ROUTE_RESOURCES:
        /* The group of a CRD has a dot. */
        return route->group.size > 0 && memchr(route->group.base, '.', route->group.size) != NULL;
    case ROUTE_GROUPS:
    case ROUTE_OPENAPI_V2:
    case ROUTE_OPENAPI_V3:
    case ROUTE_OPENAPI_DOCUMENT:
        return true;
    default:
        return false;
    }
}

/* Without a leader there is no newer view, and this server's will do. */
static void on_caught_up(struct exchange *exchange)
{
    exchange->on_unread = NULL;
    if (exchange->view != NULL) {
        route_in(exchange, exchange->view);
    }
    if (!depends_on_definitions(&exchange->route)) {
        view_release(&exchange->view);
    }
    exchange->custom.on_routed(exchange);
}

void exchange_custom_catch_up(struct exchange *exchange, void (*on_routed)(struct exchange *))
{
    if (!depends_on_definitions(&exchange->route) ||
        (exchange->past.is_asked && !exchange_past_has_own_types(exchange))) {
        on_routed(exchange);
        return;
    }
    exchange->custom.on_routed = on_routed;
    exchange->on_unread = on_caught_up;
    exchange_read(exchange, false, on_caught_up);
}

bool exchange_custom_refresh(struct exchange *exchange)
{
    struct route *route = &exchange->route;
    const struct schema_subresource *subresource = NULL;
    const struct schema_kind *kind;
    struct object *definition;
    struct bytes plural;

    if (exchange->custom.definition == NULL || route->kind->custom == NULL ||
        (!exchange->past.is_asked &&
            view_stat(exchange->view)->revision < object_revision(exchange->custom.definition))) {
        return true;
    }
    plural = bytes_of_string(route->kind->plural);
    definition = registry_definition(exchange->view, route->group, plural);
    if (definition == exchange->custom.definition && !exchange->past.is_asked) {
        return true;
    }
    kind = registry_resource(exchange->view, route->group, route->version, plural);
    if (kind != NULL && route->subresource != NULL) {
        subresource = schema_subresource_find(kind, bytes_of_string(route->subresource->name));
    }
    if (kind == NULL || kind->is_namespaced != route->kind->is_namespaced ||
        (route->subresource != NULL && subresource == NULL)) {
        exchange_fail(exchange, failure_no_resource());
        return false;
    }
    hold(exchange, definition);
    route->kind = kind;
    route->subresource = subresource;
    return true;
}

/* -- Discovery and watches --------------------------------------------------------------------- */

/* Count the served kinds, and list them unless `out_kinds` is NULL. */
static size_t list_served(const struct view *view, const struct schema_kind **out_kinds)
{
    const struct registry_entry *entry;
    struct registry_walk walk;
    size_t count = 0;

    registry_walk_init(&walk, view, bytes_of(NULL, 0));
    while ((entry = registry_walk_next(&walk)) != NULL) {
        for (uint32_t i = 0; i < entry->count; i++) {
            if (entry->versions[i].custom->is_served && out_kinds != NULL) {
                out_kinds[count] = &entry->versions[i];
            }
            count += entry->versions[i].custom->is_served;
        }
    }
    return count;
}

enum err exchange_custom_discover(struct exchange *exchange, struct discovery *discovery)
{
    const struct view *view =
        exchange->view != NULL ? exchange->view : exchange->shared->window.view;
    size_t count = list_served(view, NULL);
    const struct schema_kind **kinds =
        arena_alloc_array(&exchange->arena, count + 1, sizeof(const struct schema_kind *));

    return kinds == NULL
               ? ERR_NO_MEMORY
               : discovery_init(discovery, kinds, list_served(view, kinds), &exchange->arena);
}

bool exchange_custom_ends_watch(const struct exchange *exchange, const struct change *change)
{
    const struct object *definition = exchange->custom.definition;

    return definition != NULL && change->revision > object_revision(definition) &&
           bytes_are_equal(change_key(change), object_key_encoded(definition)) &&
           (change->after == NULL ||
               !bytes_are_equal(object_peek_value(change->after, "spec", "versions"),
                   object_peek_value(definition, "spec", "versions")) ||
               !bytes_are_equal(object_peek_value(change->after, "spec", "conversion"),
                   object_peek_value(definition, "spec", "conversion")));
}
