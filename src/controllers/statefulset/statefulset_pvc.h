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

/* One pod of a set. */
struct statefulset_pvc {
    const struct reactor_input *input;
    struct reaction *reaction;
    struct tree *tree;
    const struct doc *set;
    struct bytes pod; /* Its name. */
};

/* Give the new `pod` its volumes, and decide to make the claims that are missing. `out_is_held`:
 * one is being deleted, and the pod cannot be made yet. ERR_TOO_MANY, ERR_NO_MEMORY, ERR_CORRUPT.
 */
MUST_USE enum err statefulset_pvc_make(
    const struct statefulset_pvc *claims, struct doc *pod, bool *out_is_held);

/* Decide to make what is missing of the claims of a pod that is there and waits: they may have gone
 * with the one before it. `out_is_held`, errors as above. */
MUST_USE enum err statefulset_pvc_complete(const struct statefulset_pvc *claims, bool *out_is_held);

/* Have the claims of a pod, that is there, go with whom the policy says; `condemned` is that pod
 * where it is no longer wanted, else NULL. Errors as above. */
MUST_USE enum err statefulset_pvc_keep(
    const struct statefulset_pvc *claims, const struct doc *condemned);

#endif
