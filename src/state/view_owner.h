/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the dependents of an owner. As in Kubernetes, an owner reference never crosses a namespace:
 * a namespaced owner has dependents only in its own, whatever UID other objects name.
 *
 * Owner    the view must outlive a walk.
 * Thread   any: pure functions.
 */
#ifndef STATE_VIEW_OWNER_H
#define STATE_VIEW_OWNER_H

#include "state/view.h"

/* Empty for a cluster-scoped object. */
struct bytes object_namespace(const struct object *object);

/* Whether a reference from `dependent` to `uid` means `owner`. */
bool object_is_owner(
    const struct object *owner, const struct object *dependent, const uint8_t uid[OBJECT_UID_SIZE]);

/* Walk the dependents of `owner`. Those of one namespace come in the order of their creation. */
void view_find_dependents(
    struct index_walk *walk, const struct view *view, const struct object *owner);

/* Walk the objects in `namespace` that refer to the owner `uid`, which need not exist. */
void view_find_siblings(struct index_walk *walk, const struct view *view, struct bytes namespace,
    const uint8_t uid[OBJECT_UID_SIZE]);

#endif
