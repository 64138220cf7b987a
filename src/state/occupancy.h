/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What pods take of the nodes, counted with each change of a pod, so that who looks for a node has
 * no pods to read: one more costs the same however many there are.
 *
 * A pod counts while it has a node and has not finished. Two pods are of one kin where others see
 * no difference between them: of the same controller and namespace, with the same labels, ports and
 * affinity to pods. So a Deployment's pods are one kin, and a selector is asked once for all.
 *
 *   use     by node                  how many there are, and what they ask for
 *   other   by node and resource     the same of resources that few know
 *   kin     by namespace             what others see of its pods
 *   place   by kin and node          how many there are
 *
 * Owner    the index (index.h), in whose map the counts stand.
 * Thread   as index.h.
 * Promise  a function of the pods alone: counted anew it is the same.
 */
#ifndef STATE_OCCUPANCY_H
#define STATE_OCCUPANCY_H

#include "state/footprint.h"
#include "state/index.h"
#include "state/pod_glance.h"

#define OCCUPANCY_KIN_SIZE (OBJECT_UID_SIZE + 8)

/* A pod in `namespace` was created, replaced or deleted; as index_change(), and called only where
 * the two are not the same (pod_glance.h). */
void occupancy_change(struct object_map *entries, struct bytes namespace,
    const struct pod_glance *before, const struct pod_glance *after);

/* Whether two versions of a pod differ in nothing that is counted, or that says which node it may
 * have: of its status only whether it has finished, unless it may have been resized. */
bool occupancy_is_same(const struct object *before, const struct object *after);

/* A walk; valid while the index lives and does not change. */
struct occupancy_walk {
    struct object_map_cursor cursor;
    struct object_key_bytes prefix;
    uint64_t left; /* Of a walk over nodes. */
};

/* What is used of a node: sums over its pods. Texts and bytes of all entries live as long as the
 * index. */
struct occupancy_use {
    struct bytes node;
    int64_t pods;
    int64_t usual_cpu, usual_memory; /* As those of struct footprint. */
    int64_t cpu, memory, storage;    /* As footprint_amount. */
};

/* Walk the nodes that have pods, in the order of their names. NULL at the end. While a node's entry
 * is the same object nothing has changed there, its other resources included. */
void occupancy_walk_uses(struct occupancy_walk *walk, const struct index *index);
struct object *occupancy_next_use(struct occupancy_walk *walk);

/* What such an entry says. */
struct occupancy_use occupancy_read_use(const struct object *entry);

/* Walk what is used of a node's other resources. */
void occupancy_walk_others(
    struct occupancy_walk *walk, const struct index *index, struct bytes node);
bool occupancy_next_other(struct occupancy_walk *walk, struct footprint_amount *out_amount);

struct occupancy_kin {
    struct bytes namespace;
    struct bytes id;     /* OCCUPANCY_KIN_SIZE bytes; the controller's uid, or zeros, come first. */
    struct bytes packed; /* What others see: of a pod its labels, ports and affinity to pods. */
};

/* Walk the kins of a namespace, or of all where that is empty; `is_picky`: only those that
 * care who is near them, by ports or affinity. */
void occupancy_walk_kins(
    struct occupancy_walk *walk, const struct index *index, struct bytes namespace, bool is_picky);
bool occupancy_next_kin(struct occupancy_walk *walk, struct occupancy_kin *out_kin);

struct occupancy_place {
    struct bytes node;
    int64_t pods;
    int64_t ending; /* Of them: those that were deleted and only end. */
};

/* Walk the nodes that have pods of a kin, or of all kins of a controller, by its uid. */
void occupancy_walk_places(
    struct occupancy_walk *walk, const struct index *index, struct bytes kin_or_uid);
bool occupancy_next_place(struct occupancy_walk *walk, struct occupancy_place *out_place);

#endif
