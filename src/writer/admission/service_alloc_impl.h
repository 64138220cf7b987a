/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internals of the ClusterIP and NodePort allocator: the state of one service_alloc_make() call.
 *
 * Owner    service_alloc.c; only the files service_alloc*.c include this.
 */
#ifndef WRITER_ADMISSION_SERVICE_ALLOC_IMPL_H
#define WRITER_ADMISSION_SERVICE_ALLOC_IMPL_H

#include "schema/service_needs.h"
#include "writer/admission/service_alloc.h"

struct granting {
    struct service_alloc *grant;
    struct tree *tree;
    struct issues *issues;
    struct doc *spec;         /* Of the new Service; its members may be replaced. */
    const struct doc *before; /* The old one's spec; NULL: there is none. */
    struct service_needs needs, needed;
    uint32_t room;   /* For operations. */
    uint64_t chance; /* Of the next choice. */
    enum err err;    /* The first failure. */
};

/* The next unpredictable number. */
uint64_t service_alloc_chance(struct granting *granting);

/* What there is of the object with this key: nothing, an object of a Service that has it no more,
 * or one that holds it. */
enum service_alloc_state { GRANT_FREE, GRANT_STALE, GRANT_HELD };

/* Write `doc` as `key`, where `object` stands that is stale; NULL: where there is none. */
void service_alloc_put(struct granting *granting, const struct object_key *key,
    const struct object *object, const struct doc *doc);

/* Delete the object with this key, where there is one that belongs to this Service. */
void service_alloc_delete(struct granting *granting, const struct object_key *key);

/* The Service that `namespace` and `name` say, with its spec; null where there is none. */
MUST_USE enum err service_alloc_holder(const struct view *view, struct bytes namespace,
    struct bytes name, struct arena *arena, struct doc *out_spec);

/* -- service_alloc_address.c ------------------------------------------------------------------- */

/* Families and addresses of the new Service. */
void service_alloc_addresses(struct granting *granting);

/* -- service_alloc_port.c ---------------------------------------------------------------------- */

/* Its ports of the nodes. */
void service_alloc_ports(struct granting *granting);

/* Give back those that it had and has no more. */
void service_alloc_release_ports(struct granting *granting);

#endif
