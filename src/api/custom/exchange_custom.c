/* SPDX-License-Identifier: Apache-2.0 */
#include "api/custom/exchange_custom.h"

#include <stdlib.h>

#include "api/exchange_impl.h"
#include "base/check.h"
#include "state/object_peek.h"
#include "state/registry/type_registry.h"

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

void exchange_custom_use(struct exchange *exchange, struct object *definition)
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
    exchange_custom_use(exchange, definition);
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
