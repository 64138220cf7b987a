/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The part of the secondary indexes (index.h) that matches label selectors with labels, in both
 * directions: the Services and workloads that select an object, and the orphans that a workload
 * may adopt. It also finds the autoscalers of a workload. The cost of a search does not depend on
 * how many other objects a namespace has.
 *
 * Only a selector's equality requirements are indexed, and only as hashes. A search therefore finds
 * candidates, and the caller must check them.
 *
 * Owner    the entries belong to the index, and found objects to the view.
 * Thread   as index.h.
 */
#ifndef STATE_SELECTOR_INDEX_H
#define STATE_SELECTOR_INDEX_H

#include "schema/schema.h"
#include "state/view.h"

/* Update the index's entries for a change of an object. `before` or `after` may be NULL. */
void selector_index_change(
    struct object_map *entries, const struct object *before, const struct object *after);

/* The equality requirements of a Service's or workload's selector, as a packed map; or empty. */
struct bytes selector_index_labels(const struct object *object);

/* False for the labels that name a revision of a workload. They are not indexed. */
bool selector_index_has_label(struct bytes key);

/* Called for each object of a search. */
typedef void (*selector_index_found_fn)(void *data, const struct object *found);

/* Find the Services or workloads of `kind` in the namespace of `object` that may select it. */
void selector_index_find(const struct view *view, const struct schema_kind *kind,
    const struct object *object, selector_index_found_fn on_found, void *data);

/* Walk the HorizontalPodAutoscalers of a namespace whose target has this kind and name. */
void selector_index_walk_autoscalers(struct index_walk *walk, const struct view *view,
    struct bytes namespace, struct bytes kind, struct bytes name);

/*
 * The next three functions begin walks over pods, ReplicaSets or ControllerRevisions (`kind`) of a
 * namespace. A walk over one of the last two kinds also finds the other, and only orphans.
 */

/* Walk the objects that have no controller. */
void selector_index_walk_orphans(struct index_walk *walk, const struct view *view,
    const struct schema_kind *kind, struct bytes namespace);

/* Walk the objects that have too many labels to be found by them. */
void selector_index_walk_unindexed(struct index_walk *walk, const struct view *view,
    const struct schema_kind *kind, struct bytes namespace);

/* Replace the unstarted `walk` with a walk over the objects that have this label, if that is
 * shorter. Returns whether it was replaced. */
bool selector_index_narrow(struct index_walk *walk, const struct view *view,
    const struct schema_kind *kind, struct bytes namespace, struct bytes key, struct bytes value);

#endif
