/* SPDX-License-Identifier: Apache-2.0 */
#include "api/route.h"

#include "base/text.h"
#include "state/registry/type_registry.h"

bool route_is_stream(const struct route *route)
{
    static const char *const streams[] = {"attach", "exec", "log", "portforward", "proxy", NULL};

    return route->place == ROUTE_OBJECTS && route->subresource != NULL &&
           schema_list_has(streams, bytes_of_string(route->subresource->name));
}

const char *route_verb_name(enum route_verb verb)
{
    static const char *const names[] = {
        [ROUTE_GET] = "get",
        [ROUTE_LIST] = "list",
        [ROUTE_WATCH] = "watch",
        [ROUTE_CREATE] = "create",
        [ROUTE_UPDATE] = "update",
        [ROUTE_PATCH] = "patch",
        [ROUTE_DELETE] = "delete",
        [ROUTE_DELETE_COLLECTION] = "deletecollection",
        [ROUTE_NO_VERB] = "",
    };
    return names[verb];
}

static bool has_group_version(struct bytes group, struct bytes version)
{
    size_t count;
    const struct schema_group_version *all = schema_group_versions(&count);

    for (size_t i = 0; i < count; i++) {
        if (text_is(group, all[i].group) && text_is(version, all[i].version)) {
            return true;
        }
    }
    return false;
}

static bool has_group(struct bytes group)
{
    size_t count;
    const struct schema_group_version *all = schema_group_versions(&count);

    for (size_t i = 0; i < count; i++) {
        if (text_is(group, all[i].group)) {
            return true;
        }
    }
    return false;
}

static enum route_verb verb_of(
    const struct url *url, struct bytes method, bool has_name, bool is_watched)
{
    bool is_reading = text_is(method, "GET") || text_is(method, "HEAD");
    bool is_watching = is_watched;

    if (is_reading) {
        (void)text_read_bool(url_parameter(url, "watch"), &is_watching);
        return is_watching && (!has_name || is_watched) ? ROUTE_WATCH
               : has_name                               ? ROUTE_GET
                                                        : ROUTE_LIST;
    }
    if (text_is(method, "POST")) {
        return ROUTE_CREATE;
    }
    if (text_is(method, "PUT")) {
        return ROUTE_UPDATE;
    }
    if (text_is(method, "PATCH")) {
        return ROUTE_PATCH;
    }
    if (text_is(method, "DELETE")) {
        return has_name ? ROUTE_DELETE : ROUTE_DELETE_COLLECTION;
    }
    return ROUTE_NO_VERB;
}

/* Below /at, a custom resource is resolved later, in the state of that time. */
static const struct schema_kind *find_resource(
    const struct route_scope *scope, const struct route *route, struct bytes plural)
{
    struct object_key key = {.group = route->group, .resource = plural};
    const struct schema_kind *kind =
        registry_resource(scope->view, route->group, route->version, plural);

    if (kind == NULL && scope->is_past) {
        kind = registry_kind_of(scope->view, &key);
        kind = kind != NULL && kind->custom != NULL ? kind : NULL;
    }
    return kind;
}

/* What follows the group version: [watch/][namespaces/NS/]RESOURCE[/NAME[/SUBRESOURCE]]. */
static void find_objects(const struct route_scope *scope, const struct url *url, unsigned at,
    struct bytes method, struct route *route)
{
    const struct bytes *rest = url->segments + at;
    unsigned count = url->segments_count - at;
    bool is_watched = count > 1 && text_is(rest[0], "watch");
    const struct schema_kind *kind;

    rest += is_watched;
    count -= is_watched;
    route->place =
        has_group_version(route->group, route->version) ? ROUTE_NO_RESOURCE : ROUTE_NOWHERE;
    /* namespaces/NS/finalize and namespaces/NS/status belong to the namespace itself. */
    kind =
        count > 2 && text_is(rest[0], "namespaces") ? find_resource(scope, route, rest[2]) : NULL;
    if (kind != NULL && kind->is_namespaced) {
        route->namespace = rest[1];
        rest += 2;
        count -= 2;
    } else {
        kind = find_resource(scope, route, rest[0]);
    }
    if (kind == NULL || count > 3 || (route->namespace.size > 0 && !kind->is_namespaced)) {
        return;
    }
    if (count > 1 && kind->is_namespaced && route->namespace.size == 0) {
        return;
    }
    if (count > 1) {
        route->name = rest[1];
    }
    if (count > 2) {
        route->subresource = schema_subresource_find(kind, rest[2]);
        if (route->subresource == NULL) {
            return;
        }
    }
    route->place = ROUTE_OBJECTS;
    route->kind = kind;
    route->verb = verb_of(url, method, count > 1, is_watched);
}

static void find_api(const struct route_scope *scope, const struct url *url, unsigned at,
    struct bytes method, struct route *route)
{
    const struct bytes *segments = url->segments;
    bool is_core = text_is(segments[at - 1], "api");
    unsigned count = url->segments_count - at;

    if (count == 0) {
        route->place = is_core ? ROUTE_CORE_VERSIONS : ROUTE_GROUPS;
        return;
    }
    if (!is_core) {
        route->group = segments[at++];
        if (--count == 0) {
            route->place = (has_group(route->group) && route->group.size > 0) ||
                                   registry_serves(scope->view, route->group, bytes_of(NULL, 0))
                               ? ROUTE_GROUP
                               : ROUTE_NOWHERE;
            return;
        }
    }
    route->version = segments[at++];
    count--;
    if (count == 0) {
        route->place = has_group_version(route->group, route->version) ||
                               registry_serves(scope->view, route->group, route->version)
                           ? ROUTE_RESOURCES
                           : ROUTE_NOWHERE;
        return;
    }
    find_objects(scope, url, at, method, route);
}

static void find_openapi(const struct url *url, struct route *route)
{
    static const char documents[] = "/openapi/v3/";
    const struct bytes *segments = url->segments;
    unsigned count = url->segments_count;

    if (count < 2) {
        return;
    }
    if (text_is(segments[1], "v2") && count == 2) {
        route->place = ROUTE_OPENAPI_V2;
    } else if (text_is(segments[1], "v3") && count == 2) {
        route->place = ROUTE_OPENAPI_V3;
    } else if (text_begins(url->path, documents)) {
        route->place = ROUTE_OPENAPI_DOCUMENT;
        route->document =
            bytes_of(url->path.base + strlen(documents), url->path.size - strlen(documents));
    }
}

/* Where others learn by which keys the cluster signs (OpenID Connect Discovery 1.0, 4). */
static void find_issuer(const struct url *url, struct route *route)
{
    const struct bytes *segments = url->segments;

    if (url->segments_count == 2 && text_is(segments[0], ".well-known") &&
        text_is(segments[1], "openid-configuration")) {
        route->place = ROUTE_ISSUER;
    } else if (url->segments_count == 3 && text_is(segments[0], "openid") &&
               text_is(segments[1], "v1") && text_is(segments[2], "jwks")) {
        route->place = ROUTE_ISSUER_KEYS;
    }
}

struct bytes route_cut_proxied(struct bytes *target)
{
    struct bytes rest = *target;
    struct bytes word;
    unsigned left = 0; /* Words to come in front of "proxy". */

    for (unsigned i = 0; text_next(&rest, '/', &word); i++) {
        if (i == 3) {
            left = text_is(word, "nodes") ? 2 : text_is(word, "namespaces") ? 4 : 0;
        }
        if ((i == 0 && word.size > 0) || (i == 1 && !text_is(word, "api")) ||
            (i == 3 && left == 0)) {
            break;
        }
        if (i > 3 && --left == 0) {
            size_t size = (size_t)(word.base - target->base) + strlen("proxy");
            bool is_proxy = text_is(word, "proxy") || text_begins(word, "proxy?");
            struct bytes whole = *target;
            if (is_proxy) {
                *target = bytes_of(whole.base, size);
                return bytes_of(whole.base + size, whole.size - size);
            }
            break;
        }
    }
    return bytes_of(NULL, 0);
}

void route_find(const struct url *url, struct bytes method, struct route *out_route)
{
    route_find_in(&(struct route_scope){0}, url, method, out_route);
}

void route_find_in(const struct route_scope *scope, const struct url *url, struct bytes method,
    struct route *out_route)
{
    const struct bytes *first = &url->segments[0];
    bool is_reading = text_is(method, "GET") || text_is(method, "HEAD");

    *out_route = (struct route){.verb = is_reading ? ROUTE_GET : ROUTE_NO_VERB};
    if (url->segments_count == 0) {
        out_route->place = ROUTE_PATHS;
        return;
    }
    if (text_is(*first, "healthz") || text_is(*first, "livez") || text_is(*first, "readyz")) {
        out_route->place = ROUTE_HEALTH;
    } else if (text_is(*first, "version") && url->segments_count == 1) {
        out_route->place = ROUTE_VERSION;
    } else if ((text_is(*first, "metrics") && url->segments_count == 1) ||
               text_is(url->path, "/metrics/slis")) {
        out_route->place = ROUTE_FIGURES;
    } else if (text_is(url->path, "/metrics/state")) {
        out_route->place = ROUTE_OBJECT_FIGURES;
    } else if (text_is(*first, "api") || text_is(*first, "apis")) {
        find_api(scope, url, 1, method, out_route);
    } else if (text_is(*first, "openapi")) {
        find_openapi(url, out_route);
    } else if (text_is(*first, ".well-known") || text_is(*first, "openid")) {
        find_issuer(url, out_route);
    } else if (text_is(*first, "record") &&
               (url->segments_count == 2 ||
                   (url->segments_count > 2 && text_is(url->segments[1], "log")))) {
        out_route->place = ROUTE_RECORD;
        out_route->document = url->segments[1];
    }
}
