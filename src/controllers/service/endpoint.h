/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internals of the endpoints controller: the set of all endpoints of a Service, computed from its
 * current pods. EndpointSlices and Endpoints are written from this set.
 *
 *   pods ──▶ endpoints, in groups with the same ports ──▶ endpoint_slices.c ──▶ EndpointSlices
 *                                                    └──▶ endpoint_object.c ──▶ Endpoints
 *
 * Owner    documents belong to the arena of the input.
 * Thread   any: pure functions.
 */
#ifndef CONTROLLERS_SERVICE_ENDPOINT_H
#define CONTROLLERS_SERVICE_ENDPOINT_H

#include "controllers/reactor.h"
#include "controllers/service/endpoint_pod.h"
#include "schema/tree.h"

#define ENDPOINT_SET_ZONE "topology.kubernetes.io/zone"
#define ENDPOINT_SET_MANAGED_BY "endpoints.kubernetes.io/managed-by" /* A label of Endpoints. */
#define ENDPOINT_SET_MANAGER "endpoint-controller"

/* A selected pod that has an IP address. */
struct endpoint {
    struct endpoint_pod pod;
    struct bytes zone; /* The zone of the pod's node, or empty. */
    uint32_t group;    /* Index of its ports in `groups`. */
    bool is_ready;     /* Ready, or the Service does not require readiness. */
};

struct endpoint_set {
    const struct reactor_input *input;
    struct tree *tree;
    const struct object *object; /* The Service. */
    struct doc service;
    struct endpoint *items; /* In the order in which the pods were created. */
    uint32_t count, capacity;
    struct doc *groups; /* Arrays of ports, as EndpointSlices have them. */
    uint32_t groups_count, groups_capacity;
    int64_t changed; /* Cached by endpoint_set_stamp(). */
};

/* Read the pods of the Service `object`. ERR_NO_MEMORY, ERR_TOO_BIG, ERR_CORRUPT. */
MUST_USE enum err endpoint_set_read(const struct reactor_input *input, struct tree *tree,
    const struct object *object, struct endpoint_set *out_set);

/* A reference to the pod of an endpoint. */
struct doc endpoint_set_target(struct tree *tree, const struct endpoint *endpoint);

/* Whether the pod has its own DNS name below the Service's. */
bool endpoint_set_has_name(const struct endpoint_set *set, const struct endpoint *endpoint);

/* Annotate an EndpointSlice or Endpoints that is being written with the time of the change that
 * causes the write. Service proxies measure their latency from it. */
void endpoint_set_stamp(struct endpoint_set *set, struct doc *object);

/* endpoint_slices.c: decide the changes that bring the Service's EndpointSlices up to date. */
MUST_USE enum err endpoint_slices_decide(struct endpoint_set *set, struct reaction *reaction);

/* endpoint_topology.c: test whether the Service requests topology hints, and compute them.
 * `out_shares` gets the zone that each endpoint serves, in the order of the set, or NULL if every
 * endpoint serves all zones. */
bool endpoint_topology_is_enabled(const struct object *service);
MUST_USE enum err endpoint_topology_assign(
    const struct endpoint_set *set, int family, struct bytes **out_shares);

/* endpoint_object.c: decide the change that brings the Service's Endpoints up to date. */
MUST_USE enum err endpoint_object_decide(struct endpoint_set *set, struct reaction *reaction);

#endif
