/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The memory that roles and bindings need for authorization, and its totals.
 *
 * The cost of an object is RBAC_USAGE_OBJECT_COST plus the decoded size of the fields that
 * authorization reads. Finalizers, annotations and managedFields cost nothing, so no step of a
 * deletion raises it. The totals are updated with each change, and read in O(log n).
 *
 * Owner    the index (index.h), whose map stores the totals.
 * Thread   as index.h.
 * Promise  the totals depend only on the current objects: a recount gives the same result.
 */
#ifndef STATE_RBAC_RBAC_USAGE_H
#define STATE_RBAC_RBAC_USAGE_H

#include "state/index.h"

#define RBAC_USAGE_GROUP "rbac.authorization.k8s.io"
#define RBAC_USAGE_OBJECT_COST 256

/* The limits for writes, in bytes (writer/rbac/rbac_limits.h). */
#define RBAC_USAGE_NAMESPACE_MAX (UINT64_C(16) << 20)
#define RBAC_USAGE_NAMESPACES_MAX (UINT64_C(128) << 20)
#define RBAC_USAGE_CLUSTER_MAX (UINT64_C(64) << 20) /* ClusterRoles and ClusterRoleBindings. */

enum rbac_usage_field {
    RBAC_USAGE_RULES, /* Not those of an aggregated ClusterRole, which are only a copy. */
    RBAC_USAGE_AGGREGATION_RULE,
    RBAC_USAGE_LABELS, /* Only of a ClusterRole. */
    RBAC_USAGE_ROLE_REF,
    RBAC_USAGE_SUBJECTS,
    RBAC_USAGE_FIELDS
};

/* What authorization reads of one object. */
struct rbac_usage {
    struct bytes fields[RBAC_USAGE_FIELDS]; /* MessagePack, in the body; empty if unset. */
    uint64_t cost;                          /* Bytes. */
    bool is_role;
};

/* Measure the stored `body` of an object. Returns false if `resource` is no RBAC resource or a
 * field has the wrong type. Such an object grants nothing and costs nothing. */
bool rbac_usage_read(struct bytes resource, struct bytes body, struct rbac_usage *out_usage);

/* Update the totals for an object of any kind that was created, replaced or deleted. */
void rbac_usage_change(
    struct object_map *entries, const struct object *before, const struct object *after);

/* The total of a namespace, or of the cluster-scoped objects if `namespace` is empty. */
uint64_t rbac_usage_of_scope(const struct index *index, struct bytes namespace);

/* The total of all namespaces. Each counts with at most RBAC_USAGE_NAMESPACE_MAX, so one that got
 * past its limit takes no more from the others. */
uint64_t rbac_usage_of_namespaces(const struct index *index);

#endif
