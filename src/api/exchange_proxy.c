/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pods/[SCHEME:]NAME[:PORT]/proxy, services/[SCHEME:]NAME[:PORT]/proxy and nodes/NAME[:PORT]/proxy:
 * any request, for what listens there.
 */
#include <arpa/inet.h>
#include <stdlib.h>

#include "api/admission/exchange_admission.h"
#include "api/exchange_node.h"
#include "api/exchange_special.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "state/object_doc.h"

/* "https:web:8443" */
struct place {
    struct bytes name;
    int64_t port;         /* 0: none was given. */
    struct bytes service; /* A Service's port as it was given, by name or number. */
    bool is_secure;
};

/* One colon parts a name and a port, two have the scheme in front; the port may be missing. */
static bool read_place(struct bytes text, bool is_service, struct place *out_place)
{
    struct bytes words[3] = {0};
    unsigned colons = 0;
    uint64_t port = 0;

    for (size_t i = 0; i < text.size; i++) {
        colons += text.base[i] == ':';
    }
    for (unsigned i = 0; colons <= 2 && i <= colons; i++) {
        (void)text_next(&text, ':', &words[i]);
    }
    *out_place = (struct place){
        .name = words[colons == 2], .is_secure = colons == 2 && text_is(words[0], "https")};
    if (colons > 2 || out_place->name.size == 0 ||
        (colons == 2 && words[0].size > 0 && !out_place->is_secure && !text_is(words[0], "http"))) {
        return false;
    }
    if (is_service) {
        out_place->service = colons > 0 ? words[colons] : bytes_of(NULL, 0);
        return true;
    }
    if (colons > 0 && words[colons].size > 0 &&
        (!text_read_uint(words[colons], &port) || port == 0 || port > UINT16_MAX)) {
        return false;
    }
    out_place->port = (int64_t)port;
    return true;
}

/* Requests for the server itself, or for whom only it can reach, are not made in its name. */
static bool is_global_unicast(const char *host)
{
    struct in6_addr v6;
    struct in_addr v4;
    uint32_t number;

    if (inet_pton(AF_INET6, host, &v6) == 1) {
        return !IN6_IS_ADDR_UNSPECIFIED(&v6) && !IN6_IS_ADDR_LOOPBACK(&v6) &&
               !IN6_IS_ADDR_MULTICAST(&v6) && !IN6_IS_ADDR_LINKLOCAL(&v6) &&
               !IN6_IS_ADDR_V4MAPPED(&v6);
    }
    if (inet_pton(AF_INET, host, &v4) != 1) {
        return false;
    }
    number = ntohl(v4.s_addr);
    return number != 0 && number >> 24 != 127 && number >> 28 != 14 && number != UINT32_MAX &&
           number >> 16 != 0xa9fe;
}

/* In tests, where nothing is secured, everybody is here. */
static bool may_ask(const struct exchange *exchange, const char *host)
{
    return exchange->shared->node_tls == NULL || is_global_unicast(host);
}

/* -- The request ------------------------------------------------------------------------------- */

/* What a node's agent serves behind an upgrade are commands in any pod. */
static void hand_on_stream(
    struct exchange *exchange, const struct exchange_peer *peer, struct bytes target)
{
    struct doc options = doc_object();
    enum err err =
        doc_object_set(&options, &exchange->arena, bytes_of_string("path"), doc_string(target));

    if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
        return;
    }
    exchange_relay_recorded(exchange, peer, target, &options);
}

/* Behind "proxy"; a browser that leaves out the slash is told, so that its links are right. */
static void hand_on(struct exchange *exchange, struct exchange_peer *peer)
{
    struct arena *arena = &exchange->arena;
    struct bytes rest = exchange->proxied;
    struct bytes own = exchange->url.path;
    bool has_slash = rest.size > 0 && rest.base[0] == '/';
    bool is_upgrade = exchange_wants_upgrade(exchange);

    if (!has_slash && exchange->route.verb == ROUTE_GET && !is_upgrade) {
        exchange_add_header(
            exchange, "Location", text_format(arena, "%.*s/%.*s", TEXT_OF(own), TEXT_OF(rest)));
        exchange_answer_body(exchange, 301, NULL);
        return;
    }
    peer->prefix = (const char *)text_format(arena, "%.*s", TEXT_OF(own)).base;
    rest = has_slash ? rest : text_format(arena, "/%.*s", TEXT_OF(rest));
    if (is_upgrade && peer->name != NULL) {
        hand_on_stream(exchange, peer, rest);
    } else {
        exchange_relay_begin(exchange, peer, rest);
    }
}

static void fail_place(struct exchange *exchange)
{
    exchange_fail(exchange, failure_bad(&exchange->arena, "invalid %s request \"%.*s\"",
                                exchange->route.kind->singular, TEXT_OF(exchange->route.name)));
}

/* What a server at `host` is asked in nobody's name. */
static void hand_to_stranger(
    struct exchange *exchange, const struct place *place, struct bytes host, int64_t port)
{
    const struct exchange_shared *shared = exchange->shared;
    struct bytes text = text_format(&exchange->arena, "%.*s", TEXT_OF(host));
    struct exchange_peer peer = {.address = exchange_node_address(&exchange->arena, host, port),
        .tls = place->is_secure ? shared->pod_tls : NULL,
        .failure = "error trying to reach service: ",
        .failure_reason = "ServiceUnavailable",
        .failure_code = 503};

    if (text.size == 0 || !may_ask(exchange, (const char *)text.base)) {
        exchange_fail(exchange, failure_bad(&exchange->arena, "address not allowed"));
        return;
    }
    hand_on(exchange, &peer);
}

/* -- Pods -------------------------------------------------------------------------------------- */

/* The first port that a container names, else HTTP's. */
static int64_t port_of(const struct doc *pod, const struct place *place)
{
    const struct doc *containers = tree_at(pod, "spec.containers");

    for (uint32_t i = 0; place->port == 0 && i < tree_count(containers); i++) {
        const struct doc *ports = tree_at(&containers->elements[i], "ports");
        if (tree_count(ports) > 0) {
            return tree_int(&ports->elements[0], "containerPort");
        }
    }
    return place->port != 0 ? place->port : place->is_secure ? 443 : 80;
}

static void on_pod_read(struct exchange *exchange)
{
    struct arena *arena = &exchange->arena;
    struct object_key key = {
        .resource = bytes_of_string("pods"), .namespace = exchange->route.namespace};
    struct object *object;
    struct place place;
    struct bytes host;
    struct doc pod;
    enum err err;

    if (!exchange_admit_proxy(exchange)) {
        return;
    }
    if (!read_place(exchange->route.name, false, &place)) {
        fail_place(exchange);
        return;
    }
    key.name = place.name;
    object = view_get(exchange->view, &key);
    if (object == NULL) {
        exchange_fail(exchange, failure_not_found(arena, exchange->route.kind, place.name));
        return;
    }
    err = object_doc_of(object, exchange->route.kind, 0, arena, &pod);
    if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
        return;
    }
    host = tree_text(tree_at(&pod, "status"), "podIP");
    if (host.size == 0) {
        exchange_fail(exchange, failure_make(arena, 503, "ServiceUnavailable",
                                    "pod %.*s has no IP address yet", TEXT_OF(place.name)));
        return;
    }
    hand_to_stranger(exchange, &place, host, port_of(&pod, &place));
}

void exchange_proxy_pod(struct exchange *exchange)
{
    exchange_try(exchange, on_pod_read);
}

/* -- Services ---------------------------------------------------------------------------------- */

/* What Endpoints call the port that was asked for; false: the Service has none such. */
static bool name_port(const struct doc *service, const struct place *place, struct bytes *out_name)
{
    const struct doc *ports = tree_at(service, "spec.ports");
    uint64_t number = 0;
    bool is_number = text_read_uint(place->service, &number);

    *out_name = place->service;
    for (uint32_t i = 0; i < tree_count(ports); i++) {
        const struct doc *port = &ports->elements[i];
        struct bytes name = tree_text(port, "name");

        if (is_number ? tree_int(port, "port") == (int64_t)number
                      : bytes_are_equal(name, place->service) ||
                            (place->service.size == 0 && ports->count == 1)) {
            *out_name = name;
            return true;
        }
    }
    return false;
}

/* One of the addresses that have the port and are ready, by chance. */
static bool choose_address(struct exchange *exchange, const struct doc *endpoints,
    struct bytes port_name, struct bytes *out_host, int64_t *out_port)
{
    const struct doc *subsets = tree_at(endpoints, "subsets");
    uint32_t chance, seen = 0;

    for (uint32_t i = 0; i < tree_count(subsets); i++) {
        const struct doc *ports = tree_at(&subsets->elements[i], "ports");
        const struct doc *addresses = tree_at(&subsets->elements[i], "addresses");

        for (uint32_t j = 0; j < tree_count(ports) && tree_count(addresses) > 0; j++) {
            if (!bytes_are_equal(tree_text(&ports->elements[j], "name"), port_name)) {
                continue;
            }
            /* Each subset has as much of a chance as it has addresses. */
            env_random(exchange->shared->env, &chance, sizeof chance);
            seen += addresses->count;
            if (chance % seen < addresses->count) {
                *out_host = tree_text(&addresses->elements[chance % seen % addresses->count], "ip");
                *out_port = tree_int(&ports->elements[j], "port");
            }
        }
    }
    return seen > 0;
}

/* The object of `kind` with the Service's name; null where there is none. */
static enum err read_named(struct exchange *exchange, enum builtin builtin, struct bytes namespace,
    struct bytes name, struct doc *out_doc)
{
    const struct schema_kind *kind = builtin_kind(builtin);
    struct object_key key = {
        .resource = bytes_of_string(kind->plural), .namespace = namespace, .name = name};
    const struct object *object = view_get(exchange->view, &key);

    *out_doc = doc_null();
    return object == NULL ? ERR_OK : object_doc_of(object, kind, 0, &exchange->arena, out_doc);
}

static void on_service_read(struct exchange *exchange)
{
    struct arena *arena = &exchange->arena;
    struct bytes namespace = exchange->route.namespace;
    struct doc service, endpoints;
    struct bytes port_name, host;
    struct place place;
    int64_t port;
    enum err err;

    if (!exchange_admit_proxy(exchange)) {
        return;
    }
    if (!read_place(exchange->route.name, true, &place)) {
        fail_place(exchange);
        return;
    }
    err = read_named(exchange, KIND_SERVICE, namespace, place.name, &service);
    if (err == ERR_OK) {
        err = read_named(exchange, KIND_ENDPOINTS, namespace, place.name, &endpoints);
    }
    if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
    } else if (service.type == DOC_NULL) {
        exchange_fail(exchange, failure_not_found(arena, exchange->route.kind, place.name));
    } else if (!name_port(&service, &place, &port_name)) {
        exchange_fail(exchange, failure_make(arena, 503, "ServiceUnavailable",
                                    "no service port \"%.*s\" found for service \"%.*s\"",
                                    TEXT_OF(place.service), TEXT_OF(place.name)));
    } else if (!choose_address(exchange, &endpoints, port_name, &host, &port)) {
        exchange_fail(exchange,
            failure_make(arena, 503, "ServiceUnavailable",
                "no endpoints available for service \"%.*s\"", TEXT_OF(exchange->route.name)));
    } else {
        hand_to_stranger(exchange, &place, host, port);
    }
}

const char *exchange_find_service(
    struct exchange *exchange, struct bytes namespace, struct bytes name, struct bytes port)
{
    const struct place place = {.name = name, .service = port};
    struct doc service, endpoints;
    struct bytes port_name, host, text;
    int64_t number;

    if (read_named(exchange, KIND_SERVICE, namespace, name, &service) != ERR_OK ||
        read_named(exchange, KIND_ENDPOINTS, namespace, name, &endpoints) != ERR_OK ||
        service.type == DOC_NULL || !name_port(&service, &place, &port_name) ||
        !choose_address(exchange, &endpoints, port_name, &host, &number)) {
        return NULL;
    }
    text = text_format(&exchange->arena, "%.*s", TEXT_OF(host));
    return text.size == 0 || !may_ask(exchange, (const char *)text.base)
               ? NULL
               : exchange_node_address(&exchange->arena, host, number);
}

void exchange_proxy_service(struct exchange *exchange)
{
    exchange_try(exchange, on_service_read);
}

/* -- Nodes ------------------------------------------------------------------------------------- */

static void on_node_read(struct exchange *exchange)
{
    struct exchange_peer peer;
    struct place place;
    struct bytes host;
    const char *colon;

    if (!exchange_admit_proxy(exchange)) {
        return;
    }
    if (!read_place(exchange->route.name, false, &place)) {
        fail_place(exchange);
        return;
    }
    if (!exchange_find_node(exchange, place.name, &peer)) {
        return;
    }
    colon = strrchr(peer.address, ':');
    if (place.port == 0 || strtoll(colon + 1, NULL, 10) == place.port) {
        if (!exchange_wants_upgrade(exchange) || exchange_may_stream(exchange)) {
            hand_on(exchange, &peer);
        }
        return;
    }
    host = bytes_of(peer.address, (size_t)(colon - peer.address));
    if (host.size > 0 && host.base[0] == '[') {
        host = bytes_of(host.base + 1, host.size - 2);
    }
    hand_to_stranger(exchange, &place, host, place.port);
}

void exchange_proxy_node(struct exchange *exchange)
{
    exchange_try(exchange, on_node_read);
}
