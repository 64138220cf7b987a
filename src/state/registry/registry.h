/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The type registry of a view: built-in kinds, and those of its CustomResourceDefinitions (CRDs).
 *
 * The registry has no storage of its own. A CRD's name is "PLURAL.GROUP", so the view's object map
 * is the index, and the compiled form is cached with the CRD's object at first use. Views of the
 * past and forks therefore have the kinds of their time.
 *
 * Owner    a custom kind lives as long as its CRD's object: as long as the view, or as a reference
 *          to registry_definition().
 * Thread   any but the core thread, because the first use compiles a schema.
 */
#ifndef STATE_REGISTRY_REGISTRY_H
#define STATE_REGISTRY_REGISTRY_H

#include "schema/schema.h"
#include "state/view.h"

/* The kind of the object with this key, in its storage version; NULL if there is none. */
const struct schema_kind *registry_kind_of(const struct view *view, const struct object_key *key);

/* A served kind by the plural in a path; NULL if there is none. */
const struct schema_kind *registry_resource(
    const struct view *view, struct bytes group, struct bytes version, struct bytes plural);

/* A served kind by an object's apiVersion and kind; NULL if there is none. */
const struct schema_kind *registry_kind_typed(
    const struct view *view, struct bytes api_version, struct bytes kind);

/* The established CRD of a resource; NULL if there is none. */
struct object *registry_definition(
    const struct view *view, struct bytes group, struct bytes plural);

#endif
