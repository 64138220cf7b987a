/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The PersistentVolumeClaims (PVCs) of a StatefulSet: one for each pod and volumeClaimTemplate. A
 * PVC outlives its pod unless spec.persistentVolumeClaimRetentionPolicy says otherwise.
 *
 * PVCs are named TEMPLATE-POD. A PVC that is to be deleted is owned by the StatefulSet, or by the
 * pod that is scaled down, and is garbage-collected with its owner.
 *
 * Owner    results belong to the tree's arena.
 * Thread   any: pure functions.
 */
#ifndef CONTROLLERS_STATEFULSET_STATEFULSET_PVC_H
#define CONTROLLERS_STATEFULSET_STATEFULSET_PVC_H

#include "controllers/reactor.h"
#include "schema/tree.h"

/* The context for handling the PVCs of one pod. */
struct statefulset_pvc {
    const struct reactor_input *input;
    struct reaction *reaction;
    struct tree *tree;
    const struct doc *set;
    struct bytes pod; /* The pod's name. */
};

/*
 * Add the volumes to the new `pod`, and decide to create the missing PVCs. `out_is_held`: a PVC is
 * being deleted, so the pod cannot be created yet. ERR_TOO_MANY, ERR_NO_MEMORY, ERR_CORRUPT.
 */
MUST_USE enum err statefulset_pvc_make(
    const struct statefulset_pvc *claims, struct doc *pod, bool *out_is_held);

/*
 * Decide to create the missing PVCs of an existing pending pod: they may have been deleted with its
 * predecessor. `out_is_held` and errors as above.
 */
MUST_USE enum err statefulset_pvc_complete(const struct statefulset_pvc *claims, bool *out_is_held);

/*
 * Set the owners of an existing pod's PVCs according to the retention policy. `is_condemned`: the
 * pod is being scaled down. A PVC with another controller gets no owner. Errors as above.
 */
MUST_USE enum err statefulset_pvc_set_owners(
    const struct statefulset_pvc *claims, const struct object *pod, bool is_condemned);

#endif
