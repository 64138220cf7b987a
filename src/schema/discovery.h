/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Discovery: which groups, versions and resources the API has, in both of its forms.
 *
 * Owner    the documents belong to the arena.
 */
#ifndef SCHEMA_DISCOVERY_H
#define SCHEMA_DISCOVERY_H

#include "base/doc.h"
#include "schema/schema.h"

struct discovery_resource {
    const struct schema_kind *kind;
    size_t group_place, version_place; /* In schema_group_versions(); its count for others. */
};

/* All resources in the order in which clients prefer them, the core group first. */
struct discovery {
    struct arena *arena;
    struct discovery_resource *resources;
    size_t count;
};

/* All of these fail with ERR_TOO_BIG or ERR_NO_MEMORY by the arena. */

/* The built-in resources, and the served kinds `custom`, which must outlive the documents. */
MUST_USE enum err discovery_init(struct discovery *discovery,
    const struct schema_kind *const *custom, size_t custom_count, struct arena *arena);

/* /: the paths that lead somewhere. */
MUST_USE enum err discovery_paths(const struct discovery *discovery, struct doc *out_doc);

/* /api: the versions of the core group; `address` is the server's "host:port". */
MUST_USE enum err discovery_core_versions(
    const char *address, struct arena *arena, struct doc *out_doc);

/* /apis: all groups but the core. */
MUST_USE enum err discovery_groups(const struct discovery *discovery, struct doc *out_doc);

/* /apis/<group>; also ERR_NOT_FOUND. */
MUST_USE enum err discovery_group(
    const struct discovery *discovery, struct bytes group, struct doc *out_doc);

/* /api/v1 and /apis/<group>/<version>; also ERR_NOT_FOUND. */
MUST_USE enum err discovery_resources(const struct discovery *discovery, struct bytes group,
    struct bytes version, struct doc *out_doc);

/* /api and /apis as APIGroupDiscoveryList (apidiscovery.k8s.io/v2). */
MUST_USE enum err discovery_aggregated(
    const struct discovery *discovery, bool is_core, struct doc *out_doc);

#endif
