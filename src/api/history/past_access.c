/* SPDX-License-Identifier: Apache-2.0 */
#include "api/history/past_access.h"

#include "api/exchange_access.h"
#include "api/node_rights.h"
#include "base/auto.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "security/rbac_source.h"
#include "state/object_doc.h"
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

/* -- The time before the user had access ------------------------------------------------------- */

/* Asks whether a permission has been held without interruption since `revision`. */
struct tenure {
    const struct view *now;
    const struct rbac_action *action;
    uint64_t revision;
    bool is_proven;
};

static bool is_unchanged(
    const struct tenure *tenure, const char *resource, struct bytes namespace, struct bytes name)
{
    const struct object *object =
        view_get_named(tenure->now, "rbac.authorization.k8s.io", resource, namespace, name);

    return object != NULL && object_revision(object) <= tenure->revision;
}

static bool has_existed(
    const struct tenure *tenure, const char *resource, struct bytes namespace, struct bytes name)
{
    const struct object *object = view_get_named(tenure->now, "", resource, namespace, name);

    return object != NULL && object_created_revision(object) <= tenure->revision;
}

/* The revision of an aggregated role dates only the rules that its controller has stored in it. */
static bool has_stored_rule(const struct tenure *tenure, struct bytes role)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = EXCHANGE_MEMORY_MAX};
    const struct object *object = view_get_named(
        tenure->now, "rbac.authorization.k8s.io", "clusterroles", VIEW_NO_NAMESPACE, role);
    struct doc doc;

    if (object_doc_of(object, builtin_kind(KIND_CLUSTER_ROLE), 0, &scratch, &doc) != ERR_OK) {
        return false;
    }
    FOR_EACH (rule, GET_LIST(&doc, ClusterRole.rules)) {
        if (rbac_rule_allows(rule, tenure->action)) {
            return true;
        }
    }
    return false;
}

static void on_source_found(void *data, const struct rbac_source *source)
{
    struct tenure *tenure = data;

    tenure->is_proven |=
        is_unchanged(tenure,
            source->binding_namespace.size > 0 ? "rolebindings" : "clusterrolebindings",
            source->binding_namespace, source->binding) &&
        is_unchanged(tenure, source->role_namespace.size > 0 ? "roles" : "clusterroles",
            source->role_namespace, source->role) &&
        (!source->is_aggregated || has_stored_rule(tenure, source->role));
}

/* Nothing records when a user joined a group, so groups count only for service accounts, whose
 * groups follow from their names. */
static bool has_held(struct exchange *exchange, const struct rbac_action *action, uint64_t revision)
{
    struct tenure tenure = {
        .now = exchange->shared->window.view, .action = action, .revision = revision};
    const struct rbac *rbac = exchange_rbac(exchange);
    const size_t prefix = strlen(SERVICE_ACCOUNT_PREFIX);
    struct rbac_user user = exchange_rbac_user(exchange);

    if (text_begins(user.name, SERVICE_ACCOUNT_PREFIX)) {
        struct bytes name = bytes_of(user.name.base + prefix, user.name.size - prefix), namespace;

        if (!text_next(&name, ':', &namespace) ||
            !has_existed(&tenure, "serviceaccounts", namespace, name)) {
            return false;
        }
    } else {
        user.groups_count = 0;
    }
    if (rbac != NULL) {
        rbac_source_find(rbac, &user, action, &tenure, on_source_found);
    }
    return tenure.is_proven;
}

static bool selects_node(const struct exchange *exchange, struct bytes node)
{
    const struct field_selector *fields = &exchange->list.selector.fields;

    for (uint32_t i = 0; i < fields->count; i++) {
        if (!fields->items[i].is_negated && strcmp(fields->items[i].path, "spec.nodeName") == 0 &&
            bytes_are_equal(fields->items[i].value, node)) {
            return true;
        }
    }
    return false;
}

/* A node's access to ConfigMaps and to other nodes' pods comes and goes. It has the rest from its
 * registration on. */
static bool has_held_as_node(struct exchange *exchange, uint64_t revision)
{
    const struct tenure tenure = {.now = exchange->shared->window.view, .revision = revision};
    const struct rbac_user user = exchange_rbac_user(exchange);
    const struct bytes node = node_rights_name(&user);
    const unsigned kind = exchange->route.kind->builtin;

    return node.size > 0 && kind != KIND_CONFIG_MAP &&
           (kind != KIND_POD || selects_node(exchange, node)) &&
           has_existed(&tenure, "nodes", VIEW_NO_NAMESPACE, node) &&
           exchange_is_node_authorized(exchange, tenure.now);
}

static struct rbac_action history_action(void)
{
    return (struct rbac_action){.verb = bytes_of_string("get"), .path = bytes_of_string("/at/-5m")};
}

static bool is_recent_or_permitted(struct exchange *exchange, uint64_t revision)
{
    const struct rbac_action history = history_action();

    return revision >= feed_window_recent(&exchange->shared->window) ||
           exchange_may(exchange, &history);
}

bool past_access_reaches(
    struct exchange *exchange, const struct rbac_action *action, uint64_t revision)
{
    return is_recent_or_permitted(exchange, revision) || has_held(exchange, action, revision);
}

void past_access_refuse(struct exchange *exchange)
{
    const struct rbac_action history = history_action();

    exchange_forbid_because(exchange, &history,
        bytes_of_string("that point may be before you had access, so you need the ClusterRole "
                        "reckon:past"));
}

bool past_access_list_reaches(struct exchange *exchange, uint64_t revision)
{
    const struct rbac_action action = exchange_action(exchange);

    /* A stolen credential must not open the values that Secrets had before their rotation. */
    if (exchange->route.kind->builtin == KIND_SECRET) {
        return is_recent_or_permitted(exchange, revision);
    }
    return past_access_reaches(exchange, &action, revision) || has_held_as_node(exchange, revision);
}

bool past_access_hides_change(struct exchange *exchange, const struct change *change)
{
    return !past_access_list_reaches(exchange, change->revision - 1);
}

bool past_access_hides_cached_change(struct exchange *exchange, past_access_filter_fn is_watched)
{
    const struct feed_window *window = &exchange->shared->window;
    struct feed_cursor cursor = exchange->watch.cursor;
    const struct change *change;

    if (past_access_list_reaches(exchange, exchange->watch.revision)) {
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
