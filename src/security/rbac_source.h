/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the bindings and roles from which a user has a permission.
 *
 * Thread   as rbac.h.
 */
#ifndef SECURITY_RBAC_SOURCE_H
#define SECURITY_RBAC_SOURCE_H

#include "security/rbac.h"

/* The names of a binding and its role. A namespace is empty for the cluster-wide kind. */
struct rbac_source {
    struct bytes binding_namespace, binding;
    struct bytes role_namespace, role;
    bool is_aggregated; /* The role has the permission from another ClusterRole. */
};

/* `source` is valid during the call. */
typedef void (*rbac_source_fn)(void *data, const struct rbac_source *source);

/* Report each binding of the user or of one of its groups whose role allows `action`. */
void rbac_source_find(const struct rbac *rbac, const struct rbac_user *user,
    const struct rbac_action *action, void *data, rbac_source_fn on_source_found);

#endif
