/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "api/route.h"
#include "base/text.h"
#include "schema/discovery.h"

static struct route find(struct arena *arena, const char *method, const char *target)
{
    struct url *url = arena_alloc(arena, sizeof *url);
    struct route route;

    assert_non_null(url);
    assert_int_equal(url_decode(bytes_of_string(target), arena, url), ERR_OK);
    route_find(url, bytes_of_string(method), &route);
    return route;
}

static void paths_lead_to_their_places(void **cmocka_state)
{
    static const struct {
        const char *method;
        const char *target;
        enum route_place place;
        enum route_verb verb;
    } cases[] = {
        {"GET", "/", ROUTE_PATHS, ROUTE_GET},
        {"GET", "/healthz", ROUTE_HEALTH, ROUTE_GET},
        {"GET", "/livez/ping", ROUTE_HEALTH, ROUTE_GET},
        {"GET", "/version/", ROUTE_VERSION, ROUTE_GET},
        {"GET", "/.well-known/openid-configuration", ROUTE_ISSUER, ROUTE_GET},
        {"GET", "/.well-known/x", ROUTE_NOWHERE, ROUTE_GET},
        {"GET", "/openid/v1/jwks/", ROUTE_ISSUER_KEYS, ROUTE_GET},
        {"GET", "/openid/v1", ROUTE_NOWHERE, ROUTE_GET},
        {"GET", "/api", ROUTE_CORE_VERSIONS, ROUTE_GET},
        {"GET", "/apis", ROUTE_GROUPS, ROUTE_GET},
        {"GET", "/apis/none", ROUTE_NOWHERE, ROUTE_GET},
        {"GET", "/api/v1", ROUTE_RESOURCES, ROUTE_GET},
        {"GET", "/api/v2", ROUTE_NOWHERE, ROUTE_GET},
        {"GET", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", ROUTE_OBJECTS,
            ROUTE_LIST},
        {"GET", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions?watch=1", ROUTE_OBJECTS,
            ROUTE_WATCH},
        {"GET", "/openapi/v2", ROUTE_OPENAPI_V2, ROUTE_GET},
        {"GET", "/openapi/v3", ROUTE_OPENAPI_V3, ROUTE_GET},
        {"GET", "/openapi/v3/api/v1", ROUTE_OPENAPI_DOCUMENT, ROUTE_GET},
        {"GET", "/api/v1/foos", ROUTE_NO_RESOURCE, ROUTE_GET},
        {"GET", "/api/v1/configmaps", ROUTE_OBJECTS, ROUTE_LIST},
        {"GET", "/api/v1/configmaps?watch=True", ROUTE_OBJECTS, ROUTE_WATCH},
        {"GET", "/api/v1/watch/configmaps", ROUTE_OBJECTS, ROUTE_WATCH},
        {"GET", "/api/v1/namespaces/a/configmaps/b", ROUTE_OBJECTS, ROUTE_GET},
        {"GET", "/api/v1/watch/namespaces/a/configmaps/b", ROUTE_OBJECTS, ROUTE_WATCH},
        {"POST", "/api/v1/namespaces/a/configmaps", ROUTE_OBJECTS, ROUTE_CREATE},
        {"PUT", "/api/v1/namespaces/a/configmaps/b", ROUTE_OBJECTS, ROUTE_UPDATE},
        {"PATCH", "/api/v1/namespaces/a/configmaps/b", ROUTE_OBJECTS, ROUTE_PATCH},
        {"DELETE", "/api/v1/namespaces/a/configmaps/b", ROUTE_OBJECTS, ROUTE_DELETE},
        {"DELETE", "/api/v1/namespaces/a/configmaps", ROUTE_OBJECTS, ROUTE_DELETE_COLLECTION},
        {"BREW", "/api/v1/configmaps", ROUTE_OBJECTS, ROUTE_NO_VERB},
        {"GET", "/api/v1/namespaces/a", ROUTE_OBJECTS, ROUTE_GET},
        {"GET", "/api/v1/namespaces/a/status", ROUTE_OBJECTS, ROUTE_GET},
        {"GET", "/api/v1/namespaces/a/namespaces/b", ROUTE_NO_RESOURCE, ROUTE_GET},
        {"GET", "/api/v1/configmaps/b", ROUTE_NO_RESOURCE, ROUTE_GET},
        {"GET", "/api/v1/namespaces/a/configmaps/b/c", ROUTE_NO_RESOURCE, ROUTE_GET},
    };
    struct arena arena;
    (void)cmocka_state;

    arena_init(&arena, 1 << 20);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct route route = find(&arena, cases[i].method, cases[i].target);
        if (route.place != cases[i].place || route.verb != cases[i].verb) {
            fail_msg("%s %s leads to %d, verb %d", cases[i].method, cases[i].target, route.place,
                route.verb);
        }
    }
    arena_deinit(&arena);
}

static void every_listed_path_leads_somewhere(void **cmocka_state)
{
    struct arena arena;
    struct discovery discovery;
    struct doc made;
    const struct doc *paths;
    (void)cmocka_state;

    arena_init(&arena, 1 << 20);
    assert_int_equal(discovery_init(&discovery, NULL, 0, &arena), ERR_OK);
    assert_int_equal(discovery_paths(&discovery, &made), ERR_OK);
    paths = doc_get(&made, bytes_of_string("paths"));
    assert_non_null(paths);
    assert_true(paths->count > 20);
    for (uint32_t i = 0; i < paths->count; i++) {
        struct bytes path = doc_bytes(&paths->elements[i]);
        char target[128];

        snprintf(target, sizeof target, "%.*s", (int)path.size, (const char *)path.base);
        if (find(&arena, "GET", target).place == ROUTE_NOWHERE) {
            fail_msg("%s is listed and leads nowhere", target);
        }
    }
    arena_deinit(&arena);
}

static void a_route_names_its_object(void **cmocka_state)
{
    struct arena arena;
    struct route route;
    (void)cmocka_state;

    arena_init(&arena, 1 << 20);
    route = find(&arena, "GET", "/api/v1/namespaces/a/configmaps/b");
    assert_string_equal(route.kind->kind, "ConfigMap");
    assert_true(text_is(route.namespace, "a"));
    assert_true(text_is(route.name, "b"));
    assert_string_equal(route_verb_name(route.verb), "get");
    route = find(&arena, "GET", "/api/v1/namespaces/a/status");
    assert_string_equal(route.subresource->name, "status");
    assert_int_equal(route.namespace.size, 0);
    assert_true(text_is(route.name, "a"));
    route = find(&arena, "GET", "/openapi/v3/apis/apps/v1?hash=1");
    assert_true(text_is(route.document, "apis/apps/v1"));
    arena_deinit(&arena);
}

static void what_stands_behind_a_proxy_is_cut_off(void **cmocka_state)
{
    static const struct {
        const char *target;
        const char *rest;
    } cases[] = {{"/api/v1/nodes/n/proxy/a//b?c", "/a//b?c"}, {"/api/v1/nodes/n/proxy", ""},
        {"/api/v1/nodes/n/proxy?a=/b", "?a=/b"}, {"/api/v1/nodes/n/proxys", ""},
        {"/api/v1/namespaces/a/pods/http:b:1/proxy/", "/"},
        {"/api/v1/namespaces/a/pods/b/log/proxy/c", ""}, {"/api/v1/namespaces/a/pods/proxy/b", ""},
        {"/apis/v1/nodes/n/proxy/a", ""}, {"/api/v1/pods/n/proxy/a", ""}, {"", ""}, {"/", ""}};
    (void)cmocka_state;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct bytes target = bytes_of_string(cases[i].target);
        struct bytes rest = route_cut_proxied(&target);
        if (!text_is(rest, cases[i].rest) || target.size + rest.size != strlen(cases[i].target)) {
            fail_msg("%s is cut at \"%.*s\"", cases[i].target, TEXT_OF(rest));
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(paths_lead_to_their_places),
        cmocka_unit_test(every_listed_path_leads_somewhere),
        cmocka_unit_test(a_route_names_its_object),
        cmocka_unit_test(what_stands_behind_a_proxy_is_cut_off),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
