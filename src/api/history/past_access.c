/* SPDX-License-Identifier: Apache-2.0 */
#include "api/history/past_access.h"

#include "api/exchange_access.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "state/view_resource.h"

#define SERVICE_ACCOUNT_PREFIX "system:serviceaccount:"

enum { RECENT_MS = FEED_RECENT_STEPS * FEED_RECENT_STEP_MS };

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

uint64_t past_access_min_revision(struct exchange *exchange, const struct schema_kind *kind,
    const char *verb, struct bytes namespace, const struct view *then)
{
    if (namespace.size > 0 &&
        (then == NULL || past_access_is_former_namespace(exchange, then, namespace)) &&
        !may_everywhere(exchange, kind, verb)) {
        return tenant_floor(exchange->shared->window.view, namespace);
    }
    return 0;
}

/* -- The last five minutes -----------------------------------------------------------------------
 */

static struct rbac_action history_action(void)
{
    return (struct rbac_action){.verb = bytes_of_string("get"), .path = bytes_of_string("/at/-5m")};
}

bool past_access_reaches(struct exchange *exchange, uint64_t revision)
{
    const struct rbac_action history = history_action();

    return revision >= feed_window_recent(&exchange->shared->window) ||
           exchange_may(exchange, &history);
}

void past_access_refuse(struct exchange *exchange)
{
    const struct rbac_action history = history_action();

    exchange_forbid_because(exchange, &history,
        bytes_of_string("that point is more than five minutes ago, or before the server started, "
                        "so you need the ClusterRole reckon:past"));
}

bool past_access_hides_change(struct exchange *exchange, const struct change *change)
{
    return !past_access_reaches(exchange, change->revision - 1);
}

bool past_access_hides_cached_change(struct exchange *exchange, past_access_filter_fn is_watched)
{
    const struct feed_window *window = &exchange->shared->window;
    struct feed_cursor cursor = exchange->watch.cursor;
    const struct change *change;

    if (past_access_reaches(exchange, exchange->watch.revision)) {
        return false;
    }
    while (feed_window_next(window, &cursor, &change) == ERR_OK && change != NULL &&
           change->revision <= feed_window_recent(window)) {
        if (is_watched(exchange, change)) {
            return past_access_hides_change(exchange, change);
        }
    }
    return false;
}

void past_access_note_batch(struct exchange_shared *shared, const struct feed_batch *batch)
{
    const struct change_list *changes = feed_batch_changes(batch);
    const uint64_t now_ms = env_wall_ms(shared->env);
    uint64_t old = feed_batch_is_reset(batch) ? view_stat(feed_batch_view(batch))->revision : 0;

    for (uint32_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->items[i];

        if (change->time_ms != 0 && change->time_ms + RECENT_MS < now_ms &&
            change->revision > old) {
            old = change->revision;
        }
    }
    for (unsigned i = 0; old > 0 && i < FEED_RECENT_STEPS; i++) {
        shared->window.recent[i] = shared->window.recent[i] < old ? old : shared->window.recent[i];
    }
}

/* -- Requests ---------------------------------------------------------------------------------- */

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

bool past_access_ends_watch(const struct exchange *exchange, const struct change *change)
{
    struct object_key key;

    return change->after == NULL && exchange->watch.ends_with_namespace &&
           object_key_decode(change_key(change), &key) == ERR_OK && key.group.size == 0 &&
           text_is(key.resource, "namespaces") &&
           bytes_are_equal(key.name, past_access_namespace(exchange));
}

struct bytes past_access_queue(const struct exchange *exchange)
{
    return past_access_queue_of(exchange->actor.user);
}

struct bytes past_access_queue_of(struct bytes user)
{
    size_t size = strlen(SERVICE_ACCOUNT_PREFIX);

    if (!text_begins(user, SERVICE_ACCOUNT_PREFIX)) {
        return user;
    }
    while (size < user.size && user.base[size] != ':') {
        size++;
    }
    return bytes_of(user.base, size);
}
