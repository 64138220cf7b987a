/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pods/[SCHEME:]NAME[:PORT]/proxy, services/[SCHEME:]NAME[:PORT]/proxy and nodes/NAME[:PORT]/proxy:
 * any request, for what listens there.
 */
#include <stdlib.h>

#include "api/admission/exchange_admission.h"
#include "api/exchange_node.h"
#include "api/exchange_special.h"
#include "api/webhook/exchange_webhook.h"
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
    if (is_upgrade && peer->is_node) {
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

/* What a server at `backend` is asked in nobody's name. */
static void hand_to_stranger(
    struct exchange *exchange, const struct place *place, const struct backend *backend)
{
    const struct exchange_shared *shared = exchange->shared;
    struct exchange_peer peer = {
        .address = backend_address(&exchange->arena, backend->host, backend->port),
        .tunnel = backend_tunnel(exchange->view, backend, shared->node_tls, &exchange->arena),
        .tls = place->is_secure ? shared->pod_tls : NULL,
        .failure = "error trying to reach service: ",
        .failure_reason = "ServiceUnavailable",
        .failure_code = 503};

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
    hand_to_stranger(exchange, &place,
        &(struct backend){.host = host,
            .port = port_of(&pod, &place),
            .node = tree_text(tree_at(&pod, "spec"), "nodeName"),
            .namespace = key.namespace,
            .pod = key.name});
}

void exchange_proxy_pod(struct exchange *exchange)
{
    exchange_try(exchange, on_pod_read);
}

/* -- Services ---------------------------------------------------------------------------------- */

/* One of the ready endpoints, at random. Errors as of backend_find(). */
static enum err choose_backend(struct exchange *exchange, const struct backend_service *service,
    bool needs_pod, struct backend *out_backend, bool *out_is_external_name, struct error *error)
{
    struct backend_list list;
    uint32_t chance;
    enum err err = backend_find(exchange->view, service, &exchange->arena, &list, error);

    if (err != ERR_OK) {
        return err;
    }
    env_random(exchange->shared->env, &chance, sizeof chance);
    for (uint32_t i = 0; i < list.count; i++) {
        const struct backend *backend = &list.items[(chance % list.count + i) % list.count];

        if (!needs_pod || backend_is_pod(exchange->view, backend, &exchange->arena)) {
            *out_is_external_name = list.is_external_name;
            *out_backend = *backend;
            return ERR_OK;
        }
    }
    return ERR_UNAVAILABLE;
}

static void on_service_read(struct exchange *exchange)
{
    struct arena *arena = &exchange->arena;
    struct backend_service service = {.namespace = exchange->route.namespace};
    struct error error = {0};
    struct backend backend;
    bool is_external_name;
    struct place place;
    enum err err;

    if (!exchange_admit_proxy(exchange)) {
        return;
    }
    if (!read_place(exchange->route.name, true, &place)) {
        fail_place(exchange);
        return;
    }
    service.name = place.name;
    service.port = place.service;
    /* Whoever may write a Service and its endpoints must not reach any host through the server. */
    err = choose_backend(exchange, &service, true, &backend, &is_external_name, &error);
    if (err == ERR_OK) {
        hand_to_stranger(exchange, &place, &backend);
    } else if (err == ERR_NOT_FOUND) {
        exchange_fail(exchange, failure_not_found(arena, exchange->route.kind, place.name));
    } else if (err == ERR_INVALID) {
        exchange_fail(exchange, failure_make(arena, 503, "ServiceUnavailable", "%s", error.text));
    } else if (err == ERR_UNAVAILABLE) {
        exchange_fail(exchange,
            failure_make(arena, 503, "ServiceUnavailable",
                "no endpoints available for service \"%.*s\"", TEXT_OF(exchange->route.name)));
    } else {
        exchange_fail_err(exchange, err);
    }
}

bool exchange_find_service(
    struct exchange *exchange, const struct backend_service *service, struct exchange_peer *peer)
{
    struct backend backend;
    bool is_external_name;

    if (choose_backend(exchange, service, false, &backend, &is_external_name, NULL) != ERR_OK) {
        return false;
    }
    peer->may_be_local = is_external_name;
    peer->address = backend_address(&exchange->arena, backend.host, backend.port);
    peer->tunnel =
        backend_tunnel(exchange->view, &backend, exchange->shared->node_tls, &exchange->arena);
    return true;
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
        if (!exchange_wants_upgrade(exchange) ||
            exchange_may_stream(exchange, exchange_resume_attempt)) {
            hand_on(exchange, &peer);
        }
        return;
    }
    host = bytes_of(peer.address, (size_t)(colon - peer.address));
    if (host.size > 0 && host.base[0] == '[') {
        host = bytes_of(host.base + 1, host.size - 2);
    }
    hand_to_stranger(exchange, &place, &(struct backend){.host = host, .port = place.port});
}

void exchange_proxy_node(struct exchange *exchange)
{
    exchange_try(exchange, on_node_read);
}
