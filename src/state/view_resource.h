/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lists and finds the objects of a view by resource or kind, without building keys.
 *
 * Owner    lists and objects are valid as long as the view.
 * Thread   any: pure functions.
 */
#ifndef STATE_VIEW_RESOURCE_H
#define STATE_VIEW_RESOURCE_H

#include "schema/schema.h"
#include "state/view.h"

#define VIEW_ALL_NAMESPACES bytes_of(NULL, 0)
#define VIEW_NO_NAMESPACE bytes_of(NULL, 0) /* For a cluster-scoped object. */

/* Start a list of all objects of the resource in `namespace`. Fails like object_key_range_of(). */
MUST_USE enum err view_list_resource(struct view_list *list, const struct view *view,
    struct bytes group, struct bytes resource, struct bytes namespace);

/* The same for the resource in which `kind` is stored. */
MUST_USE enum err view_list_kind(struct view_list *list, const struct view *view,
    const struct schema_kind *kind, struct bytes namespace);

/* Return the object, or NULL if there is none. */
struct object *view_get_named(const struct view *view, const char *group, const char *resource,
    struct bytes namespace, struct bytes name);

#endif
