/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Requests for custom resources: which version of the CRD applies.
 *
 * A request is routed with the state that this server has. If that leads nowhere, or if the request
 * is for discovery, the server first catches up with the cluster, so a kind can be used on every
 * server as soon as its CRD was created. Whenever the request reads a state, its kind becomes the
 * one of that state.
 *
 * Owner    embedded in each exchange. It holds every CRD that it has used until its end, because
 *          documents point into their schemas.
 * Thread   the API I/O thread.
 */
#ifndef API_CUSTOM_EXCHANGE_CUSTOM_H
#define API_CUSTOM_EXCHANGE_CUSTOM_H

#include "schema/discovery.h"
#include "state/change.h"

struct exchange;

struct exchange_custom {
    struct object *definition; /* The CRD of the route's kind; NULL for a built-in kind. */
    struct exchange_custom_held *held;
    void (*on_routed)(struct exchange *exchange);
};

/* Find the route, with the CRDs and APIServices that this server knows. */
void exchange_custom_route(struct exchange *exchange);

/* If the response depends on CRDs, catch up with the cluster and route the request again. In either
 * case, call `on_routed`. */
void exchange_custom_catch_up(struct exchange *exchange, void (*on_routed)(struct exchange *));

/* Update the route's kind from a newly read exchange->view. Returns false after sending 404 if the
 * view lacks the kind. */
bool exchange_custom_refresh(struct exchange *exchange);

/* Initialize `discovery` with the kinds served in exchange->view, or in this server's local state
 * if the request has no view. */
MUST_USE enum err exchange_custom_discover(struct exchange *exchange, struct discovery *discovery);

/* Whether `change` replaces the spec of the CRD of a watch, or deletes the CRD. */
bool exchange_custom_ends_watch(const struct exchange *exchange, const struct change *change);

/* Hold a reference to a CRD or its tombstone, so that its kinds stay valid until the exchange
 * ends. */
void exchange_custom_hold(struct exchange *exchange, struct object *definition);

/* Hold `definition` until the exchange ends, and make it the CRD of the route's kind. */
void exchange_custom_use(struct exchange *exchange, struct object *definition);

void exchange_custom_deinit(struct exchange *exchange);

#endif
