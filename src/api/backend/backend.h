/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Resolves the address at which the API server reaches a pod, a Service or a node's agent, and
 * opens the connections to them.
 *
 * Owner    results belong to the arena.
 * Thread   any; backend_connect() on that of its env.
 */
#ifndef API_BACKEND_BACKEND_H
#define API_BACKEND_BACKEND_H

#include "api/client/api_connection.h"
#include "base/arena.h"
#include "state/view.h"

struct backend {
    struct bytes host; /* An IP address, or the DNS name of an ExternalName Service. */
    int64_t port;
    struct bytes node, namespace, pod; /* Empty unless the address is that of a pod on a node. */
};

struct backend_list {
    struct backend *items;
    uint32_t count; /* Never 0. */
    bool is_external_name;
};

struct backend_service {
    struct bytes namespace, name;
    struct bytes port; /* A name or number; may be empty if the Service has only one. */
};

/* The ready endpoints of a Service's port. ERR_NOT_FOUND: there is no such Service. ERR_INVALID: it
 * has no such port. ERR_UNAVAILABLE: no endpoint is ready. Fails with ERR_NO_MEMORY, ERR_TOO_BIG or
 * ERR_CORRUPT. */
MUST_USE enum err backend_find(const struct view *view, const struct backend_service *service,
    struct arena *arena, struct backend_list *out_list, struct error *error);

/* "host:port", with brackets around an IPv6 address; "" without memory. */
const char *backend_address(struct arena *arena, struct bytes host, int64_t port);

/* Whether the backend's address belongs to the pod that its endpoint names. */
bool backend_is_pod(const struct view *view, const struct backend *backend, struct arena *arena);

/* Whether `host` is a valid IP address or DNS name. The API does not validate a Node's addresses,
 * and they go into request headers. */
bool backend_is_host(struct bytes host);

/* Open a connection to an address that comes from an API object. Loopback, link-local, multicast
 * and unspecified addresses would expose the server itself or its local network, and fail with
 * ERR_FORBIDDEN. A DNS name is checked by the address that it resolves to, before anything is sent.
 *
 * `may_be_local` lifts the check: for a node whose certificate is verified, for a webhook's URL,
 * and for the ExternalName Service of a webhook or an APIService. Other errors are those of
 * api_connection_create(). */
MUST_USE enum err backend_connect(const struct api_connection_options *options, bool may_be_local,
    struct api_connection **out_connection, struct error *error);

/* The address of a node's agent, and the common name in its certificate. ERR_NOT_FOUND: there is no
 * such node. ERR_UNAVAILABLE: it reports no address. Fails with ERR_NO_MEMORY, ERR_TOO_BIG or
 * ERR_CORRUPT. */
MUST_USE enum err backend_find_agent(const struct view *view, struct bytes node,
    struct arena *arena, const char **out_address, const char **out_name);

/* The tunnel to a backend; it has no address if the backend is to be dialled directly. */
struct api_tunnel backend_tunnel(const struct view *view, const struct backend *backend,
    struct tls_context *node_tls, struct arena *arena);

#endif
