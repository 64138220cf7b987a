/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the field manager that made a change, from the two versions of an object.
 *
 * Kubernetes makes whoever sets a field its owner. A removal leaves no owner, and shows only in
 * the time of the writer's entry, if it has one.
 *
 * Thread   any: pure functions.
 */
#ifndef SERVER_MIRROR_MIRROR_MANAGER_H
#define SERVER_MIRROR_MIRROR_MANAGER_H

#include "base/doc.h"

/* Find the entry in the managedFields of `after` whose manager made the change, or return NULL.
 * `before` is NULL for a new object. */
const struct doc *mirror_manager_find(
    const struct doc *before, const struct doc *after, struct arena *arena);

/* Whether the entry has a field that was added or changed. Only such an entry is certain to come
 * from the API server, because a client may supply managedFields with its write. */
bool mirror_manager_owns_change(const struct doc *entry, const struct doc *before,
    const struct doc *after, struct arena *arena);

#endif
