/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The ClusterIP and NodePort allocator: assigns them to a Service in the log entry that writes the
 * Service.
 *
 * Each allocation has its own object: an IPAddress, or a port reservation (reckon.dev/nodeports).
 * The entry creates it on condition that it does not exist, so concurrent requests never get the
 * same address or port: one of the two entries fails and is rebuilt from a newer view. An
 * allocation whose Service is gone, or no longer uses it, is taken over.
 *
 * A Service keeps the client's spelling of an IPv6 address, and its IPAddress has the canonical
 * name. An IPAddress created below cluster level 8 has the client's spelling as its name.
 *
 * Owner    the caller's storage; documents and operations belong to the tree's arena.
 * Thread   any: a pure function of its input; randomness comes from `seed`.
 * Promise  the Service that is passed in is not modified.
 */
#ifndef WRITER_ADMISSION_SERVICE_ALLOC_H
#define WRITER_ADMISSION_SERVICE_ALLOC_H

#include "schema/issues.h"
#include "schema/tree.h"
#include "state/command.h"
#include "state/view.h"

#define SERVICE_ALLOC_SEED_SIZE 16
#define SERVICE_ALLOC_RANGE "10.96.0.0/12" /* The default Service IP range. */

struct service_alloc {
    const struct view *view;
    const struct operation *made; /* Other writes of this command; treated as existing. */
    uint32_t made_count;
    struct bytes namespace, name;          /* Identify the Service. */
    const struct doc *old;                 /* The previous version; NULL: it is new. */
    struct bytes now;                      /* RFC 3339; for objects that are created. */
    uint8_t seed[SERVICE_ALLOC_SEED_SIZE]; /* Random bytes from the caller. */
    struct operation *operations;          /* Output: the caller adds these to the same command. */
    uint32_t count;
    const char *exhausted; /* After ERR_TOO_MANY: what the cluster has run out of. */
};

/*
 * Copy `service` to `out_service` with its new and existing allocations filled in and the released
 * ones removed. Requests that cannot be met are added to `issues`. ERR_INVALID: there are such
 * issues; ERR_TOO_MANY, ERR_NO_MEMORY, ERR_TOO_BIG, ERR_CORRUPT.
 */
MUST_USE enum err service_alloc_make(struct service_alloc *grant, struct tree *tree,
    const struct doc *service, struct issues *issues, struct doc *out_service);

/* The IPAddress object that assigns `address`, which must be valid, to the Service. */
struct doc service_alloc_address(
    struct tree *tree, const struct object_key *service, struct bytes address, struct bytes now);

/*
 * Whether the stored IPAddress was created by this allocator and its Service no longer has the
 * address. Errors as above.
 */
MUST_USE enum err service_alloc_is_stale(
    const struct view *view, const struct object *address, struct arena *arena, bool *out_is_stale);

/* Whether `address` is allocated and is not in the list `own`, which may be NULL. Errors as above.
 */
MUST_USE enum err service_alloc_is_address_taken(const struct view *view, const struct doc *own,
    struct bytes address, struct arena *arena, bool *out_is_taken);

/* Whether a Service other than `service` uses the node port. Errors as above. */
MUST_USE enum err service_alloc_is_port_taken(const struct view *view,
    const struct object_key *service, int64_t number, struct arena *arena, bool *out_is_taken);

#endif
