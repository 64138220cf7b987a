/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internals of the ClusterIP and NodePort allocator: the state of one service_alloc_make() call.
 *
 * Owner    service_alloc.c; only the files service_alloc*.c include this.
 */
#ifndef WRITER_ADMISSION_SERVICE_ALLOC_IMPL_H
#define WRITER_ADMISSION_SERVICE_ALLOC_IMPL_H

#include "schema/network/service_needs.h"
#include "writer/admission/service_alloc.h"

struct allocation {
    struct service_alloc *grant;
    struct tree *tree;
    struct issues *issues;
    struct doc *spec;         /* The new spec; its members may be replaced. */
    const struct doc *before; /* The old spec; NULL on creation. */
    struct service_needs needs, needed;
    uint32_t room;   /* Capacity for operations. */
    uint64_t chance; /* Random state for the next choice. */
    enum err err;    /* The first failure. */
};

/* The next random number. */
uint64_t service_alloc_random(struct allocation *allocation);

/*
 * The state of the allocation with this key: free, left by a Service that no longer uses it, or
 * held.
 */
enum service_alloc_state { GRANT_FREE, GRANT_STALE, GRANT_HELD };

/* Add an operation that writes `doc` under `key`. `object` is the stale allocation to replace, or
 * NULL to create a new one. */
void service_alloc_put(struct allocation *allocation, const struct object_key *key,
    const struct object *object, const struct doc *doc);

/* Delete the allocation object with this key, if it exists. */
void service_alloc_delete(struct allocation *allocation, const struct object_key *key);

/* The spec of the Service with this `namespace` and `name`; null if it does not exist. */
MUST_USE enum err service_alloc_holder(const struct view *view, struct bytes namespace,
    struct bytes name, struct arena *arena, struct doc *out_spec);

/* -- service_alloc_address.c ------------------------------------------------------------------- */

/* Assign the IP families and ClusterIPs of the new Service. */
void service_alloc_addresses(struct allocation *allocation);

/* -- service_alloc_port.c ---------------------------------------------------------------------- */

/* Assign the NodePorts of the new Service. */
void service_alloc_ports(struct allocation *allocation);

/* Release the NodePorts that the Service no longer uses. */
void service_alloc_release_ports(struct allocation *allocation);

/* Whether the same command already allocates this address or port to another Service. */
bool service_alloc_is_given(const struct service_alloc *grant, const struct object_key *key);

#endif
