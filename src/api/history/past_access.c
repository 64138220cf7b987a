/* SPDX-License-Identifier: Apache-2.0 */
#include "api/history/past_access.h"

#include "api/exchange_access.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "state/view_resource.h"

#define SERVICE_ACCOUNT_PREFIX "system:serviceaccount:"

static bool may_everywhere(
    struct exchange *exchange, const struct schema_kind *kind, const char *verb)
{
    const struct schema_subresource *subresource = exchange->route.subresource;
    /* No object has the name "/". Without a name, a rule for the name "" would match. */
    const struct rbac_action action = {.verb = bytes_of_string(verb),
        .name = bytes_of_string(strcmp(verb, "get") == 0 ? "/" : ""),
        .group = bytes_of_string(kind->group),
        .resource = bytes_of_string(kind->plural),
        .subresource = bytes_of_string(subresource != NULL ? subresource->name : "")};

    return exchange_may(exchange, &action);
}

bool past_access_is_former_namespace(
    const struct exchange *exchange, const struct view *then, struct bytes name)
{
    const struct object *former = view_get_named(then, "", "namespaces", VIEW_NO_NAMESPACE, name);
    const struct object *current =
        view_get_named(exchange->shared->window.view, "", "namespaces", VIEW_NO_NAMESPACE, name);

    return former != NULL && (current == NULL || memcmp(object_uid(former), object_uid(current),
                                                     OBJECT_UID_SIZE) != 0);
}

/* The oldest revision that belongs to the namespace's current tenant. */
static uint64_t tenant_floor(const struct view *now, struct bytes name)
{
    const struct object *current = view_get_named(now, "", "namespaces", VIEW_NO_NAMESPACE, name);

    return current != NULL ? object_created_revision(current) : view_stat(now)->revision;
}

static bool has_history_permission(struct exchange *exchange)
{
    const struct rbac_action action = {
        .verb = bytes_of_string("get"), .path = bytes_of_string("/at/-5m")};

    /* Requests for /at and /record were already authorized for their own path. */
    return exchange->past.is_asked || exchange->route.place == ROUTE_RECORD ||
           exchange_may(exchange, &action);
}

uint64_t past_access_min_revision(struct exchange *exchange, const struct schema_kind *kind,
    const char *verb, struct bytes namespace, const struct view *then)
{
    const struct feed_window *window = &exchange->shared->window;
    uint64_t floor = 0;

    if (namespace.size > 0 &&
        (then == NULL || past_access_is_former_namespace(exchange, then, namespace)) &&
        !may_everywhere(exchange, kind, verb)) {
        floor = tenant_floor(window->view, namespace);
    }
    if (kind->builtin == KIND_SECRET && floor < feed_window_recent(window) &&
        !has_history_permission(exchange)) {
        floor = feed_window_recent(window);
    }
    return floor;
}

struct bytes past_access_namespace(const struct exchange *exchange)
{
    const struct route *route = &exchange->route;

    return route->kind->builtin == KIND_NAMESPACE ? route->name : route->namespace;
}

bool past_access_allows(struct exchange *exchange, uint64_t revision, const struct view *then)
{
    const struct route *route = &exchange->route;

    return revision >= exchange->shared->window.revision ||
           revision >= past_access_min_revision(exchange, route->kind, route_verb_name(route->verb),
                           past_access_namespace(exchange), then);
}

bool past_access_is_cluster_wide(struct exchange *exchange)
{
    const struct route *route = &exchange->route;

    return past_access_namespace(exchange).size == 0 ||
           may_everywhere(exchange, route->kind, route_verb_name(route->verb));
}

struct bytes past_access_queue(const struct exchange *exchange)
{
    struct bytes user = exchange->actor.user;
    size_t size = strlen(SERVICE_ACCOUNT_PREFIX);

    if (!text_begins(user, SERVICE_ACCOUNT_PREFIX)) {
        return user;
    }
    while (size < user.size && user.base[size] != ':') {
        size++;
    }
    return bytes_of(user.base, size);
}
