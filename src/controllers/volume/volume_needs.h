/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Volume-aware scheduling: what the PersistentVolumeClaims of a pending pod require of a node, and
 * how they are bound once the node is chosen.
 *
 * Owner    the arena.
 * Thread   any: pure functions.
 * Limit    VOLUME_NEEDS_MAX claims per pod.
 */
#ifndef CONTROLLERS_VOLUME_VOLUME_NEEDS_H
#define CONTROLLERS_VOLUME_VOLUME_NEEDS_H

#include "controllers/reactor.h"
#include "controllers/volume/volume_claim.h"

#define VOLUME_NEEDS_MAX 256

/* One claim. */
struct volume_need {
    struct volume_claim claim;
    struct node_match reach;           /* Of a bound one: of its volume. */
    struct volume_claim_offer *offers; /* Of an open one. */
    uint32_t offers_count;
    struct bytes selected; /* The node for which a volume was asked for; empty: none. */
    /* Where the driver has room for a new volume of an open one, by the nodes' labels. */
    struct label_selector *rooms;
    uint32_t rooms_count;
    bool has_rooms; /* The driver says so: without a room there is none. */
};

struct volume_needs {
    struct volume_need *items;
    uint32_t count;
    struct bytes refusal; /* Why the pod gets no node at all for now; empty: it may. */
};

/* Whether `spec`, of which the kinds of volumes are enough, has a volume that outlives pods, or one
 * of a driver. */
bool volume_needs_any(const struct doc *spec);

/* Whether the pod has a volume whose claim is made for it. */
bool volume_needs_has_ephemeral(const struct object *pod);

/* Whether a change of an object of this kind may let a pod with claims have a node. */
bool volume_needs_depend_on(const struct schema_kind *kind);

/* The names of a pod's claims, each once, those that are made for it too. */
struct volume_needs_names {
    struct bytes *items;
    uint32_t count;
};

/* ERR_NO_MEMORY, ERR_TOO_BIG, ERR_CORRUPT, ERR_TOO_MANY. */
MUST_USE enum err volume_needs_names(
    const struct object *pod, struct arena *arena, struct volume_needs_names *out_names);

/* A pod with a node that has the claim (`is_active`: and has not ended); NULL: there is none.
 * Errors as above. */
MUST_USE enum err volume_needs_find_user(const struct view *view, struct bytes namespace,
    struct bytes claim, bool is_active, struct arena *arena, const struct object **out_pod);

/* Read the claims of the pod. Errors as above. */
MUST_USE enum err volume_needs_read(const struct view *view, const struct object *pod,
    struct arena *arena, struct volume_needs *out_needs);

/* Why the pod cannot have the node; NULL: it can. */
const char *volume_needs_judge(const struct volume_needs *needs, const struct placement_node *node);

/* The pod gets the node: decide on the volumes of its claims, joined to the decision about the pod
 * that follows. `out_is_waiting`: others have to make one first, and the pod gets no node yet.
 * Errors as above. */
MUST_USE enum err volume_needs_settle(const struct reactor_input *input, struct reaction *reaction,
    const struct object *pod, const struct placement_node *node, bool *out_is_waiting);

#endif
