/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The field managers and autoscalers of an object, as the rollback planner needs them.
 *
 * Owner    texts point into the document.
 * Thread   any: pure functions.
 */
#ifndef HISTORY_ROLLBACK_SCOPE_ROLLBACK_MANAGERS_H
#define HISTORY_ROLLBACK_SCOPE_ROLLBACK_MANAGERS_H

#include "schema/schema.h"
#include "schema/tree.h"
#include "state/view.h"

/* The program that sets spec.replicas through "scale"; empty: there is none. */
struct bytes rollback_managers_scaler(const struct doc *object);

/* Whether the HorizontalPodAutoscaler scales the object of this kind and name. */
bool rollback_managers_is_target(
    const struct doc *autoscaler, const struct schema_kind *kind, struct bytes name);

/* The name of the HorizontalPodAutoscaler in `view` that scales the object; empty: none. */
struct bytes rollback_managers_autoscaler(const struct view *view, const struct schema_kind *kind,
    const struct object_key *key, struct arena *arena);

/* The custom resources in `view` that scale the object, such as KEDA's ScaledObjects. The caller
 * frees the map. */
struct object_map rollback_managers_custom_autoscalers(
    const struct view *view, const struct object_key *key, struct arena *arena);

/* For a workload that has zero replicas in `view`: whether no HorizontalPodAutoscaler would scale
 * it up again, because somebody else has set that count. */
bool rollback_managers_is_switched_off(const struct view *view, const struct schema_kind *kind,
    const struct object_key *key, struct arena *arena);

/* The field set of an entry of managedFields; NULL if it is for the status, or invalid. */
const struct doc *rollback_managers_fields(const struct doc *entry);

/* A field manager of the object, if all of them are programs; else empty. */
struct bytes rollback_managers_program(const struct doc *object);

/* Combine managedFields: the status entries from `is`, which may be NULL, and all others from
 * `was`. */
struct doc rollback_managers_combine(
    struct tree *tree, const struct doc *was, const struct doc *is);

/* The managedFields of `object`, with the entries that changed from `before` to `after`. */
struct doc rollback_managers_apply(
    struct tree *tree, const struct doc *object, const struct doc *before, const struct doc *after);

/* Whether both are the same version of an object, or both are NULL. */
bool rollback_managers_is_version(const struct object *a, const struct object *b);

/* The order of two objects in a walk over two states. NULL is the end of one, and sorts last. */
int rollback_managers_compare_keys(const struct object *was, const struct object *is);

#endif
