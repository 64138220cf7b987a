/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Where a request goes: its path and method taken as Kubernetes' resource requests are.
 *
 * Owner    texts point into the url.
 * Thread   any: pure functions.
 */
#ifndef API_ROUTE_H
#define API_ROUTE_H

#include "api/http/url.h"
#include "schema/schema.h"

enum route_place {
    ROUTE_NOWHERE,          /* A path that nothing serves. */
    ROUTE_NO_RESOURCE,      /* A known group version has no such resource. */
    ROUTE_PATHS,            /* / */
    ROUTE_HEALTH,           /* /healthz, /livez, /readyz and what is below. */
    ROUTE_VERSION,          /* /version */
    ROUTE_FIGURES,          /* /metrics */
    ROUTE_OBJECT_FIGURES,   /* /metrics/state */
    ROUTE_ISSUER,           /* /.well-known/openid-configuration */
    ROUTE_ISSUER_KEYS,      /* /openid/v1/jwks */
    ROUTE_CORE_VERSIONS,    /* /api */
    ROUTE_GROUPS,           /* /apis */
    ROUTE_GROUP,            /* /apis/GROUP */
    ROUTE_RESOURCES,        /* /api/v1, /apis/GROUP/VERSION */
    ROUTE_OPENAPI_V2,       /* /openapi/v2 */
    ROUTE_OPENAPI_V3,       /* /openapi/v3 */
    ROUTE_OPENAPI_DOCUMENT, /* /openapi/v3/PLACE, such as api/v1 */
    ROUTE_RECORD,           /* /record/PLACE */
    ROUTE_REGISTERED,       /* A group that others serve: exchange_registered.h. */
    ROUTE_OBJECTS           /* A resource, or one of its objects. */
};

enum route_verb {
    ROUTE_GET,
    ROUTE_LIST,
    ROUTE_WATCH,
    ROUTE_CREATE,
    ROUTE_UPDATE,
    ROUTE_PATCH,
    ROUTE_DELETE,
    ROUTE_DELETE_COLLECTION,
    ROUTE_NO_VERB /* A method that nothing knows. */
};

struct route {
    enum route_place place;
    enum route_verb verb;
    struct bytes group;
    struct bytes version;
    const struct schema_kind *kind; /* Of ROUTE_OBJECTS. */
    struct bytes namespace;         /* Empty: of the cluster, or of all namespaces. */
    struct bytes name;              /* Empty: the collection. */
    const struct schema_subresource *subresource;
    struct bytes document; /* PLACE of ROUTE_OPENAPI_DOCUMENT and ROUTE_RECORD. */
};

/* Where `target` leads through a proxy ("/api/v1/nodes/NAME/proxy/PATH?QUERY"), cut it behind
 * "proxy" and return what stood there, as it came: it is none of ours. Empty: nothing was cut. */
struct bytes route_cut_proxied(struct bytes *target);

/* Never fails: what leads nowhere says so. Knows the built-in resources. */
void route_find(const struct url *url, struct bytes method, struct route *out_route);

struct view;

/* Where custom resources are looked up. */
struct route_scope {
    const struct view *view; /* Must outlive the route's kind; NULL: there are none. */
    bool is_past;            /* Any version will do, also of a deleted CRD. */
};

/* As route_find(), with custom resources. */
void route_find_in(const struct route_scope *scope, const struct url *url, struct bytes method,
    struct route *out_route);

/* Whether it leads to a container or through a proxy, and may last for any time. */
bool route_is_stream(const struct route *route);

/* "get", "list", as RBAC names it; "" for ROUTE_NO_VERB. */
const char *route_verb_name(enum route_verb verb);

#endif
