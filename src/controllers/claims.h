/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds, adopts and releases the objects of a controlling owner, such as the pods of a ReplicaSet
 * or the ReplicaSets of a Deployment.
 *
 * An owner adopts orphans that match its selector and releases objects that no longer match
 * (Kubernetes, "ReplicaSet": "Non-Template Pod acquisitions"). Only the objects that change are
 * decoded.
 *
 * Owner    results belong to the view and the arena of the input.
 * Thread   any: pure functions.
 * Limit    one reconcile adopts or releases at most CLAIMS_CHANGED_MAX objects.
 */
#ifndef CONTROLLERS_CLAIMS_H
#define CONTROLLERS_CLAIMS_H

#include "controllers/reactor.h"
#include "schema/label_selector.h"
#include "schema/tree.h"

#define CLAIMS_CHANGED_MAX 500

/* The owned objects, in the order of the owner index. */
struct claims {
    const struct object **items;
    uint32_t count, capacity;
};

/* Describes the owner whose objects are searched. */
struct claims_query {
    const struct reactor_input *input;
    const struct schema_kind *kind; /* The owner's kind. */
    const struct object *object;    /* The stored owner; `owner` is its decoded form. */
    const struct doc *owner;
    const struct schema_kind *member_kind; /* The kind of the owned objects. */
    const struct label_selector *selector;
    const char *finalizer; /* Added to adopted objects; may be NULL. */
    /* Whether an orphan may be adopted. If NULL, all may. */
    bool (*is_adoptable)(const void *data, const struct object *member);
    const void *data;
};

/* Enqueue the owners of `kind` that the change affects. */
void claims_touch(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch);

/* Enqueue the controlling owner of `object`, if that owner is of `kind`. */
void claims_touch_owner(
    const struct object *object, const struct schema_kind *kind, struct reactor_touch *touch);

/* Find the owned objects. Adoptions and releases are added to `reaction`, and the owner is
 * reconciled again once they are applied. An owner that is being deleted neither adopts nor
 * releases. Errors in building documents are also kept in `tree`. ERR_NO_MEMORY, ERR_TOO_BIG,
 * ERR_CORRUPT. */
MUST_USE enum err claims_find(struct claims *out_claims, const struct claims_query *query,
    struct tree *tree, struct reaction *reaction);

#endif
