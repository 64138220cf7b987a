/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Admission of roles and bindings: refuses a write that passes a limit of state/rbac/rbac_usage.h.
 *
 * The check reads the totals of the writer's view and expects no revision of them, so writes of
 * different objects never conflict. Concurrent writes can therefore pass a limit together, which
 * rbac_selection.h tolerates.
 *
 * Thread   any: a pure function.
 * Promise  a write that does not raise its object's cost is never refused.
 */
#ifndef WRITER_RBAC_RBAC_LIMITS_H
#define WRITER_RBAC_RBAC_LIMITS_H

#include "state/rbac/rbac_usage.h"
#include "writer/admission/admission_rules.h"

/* The last quarter of RBAC_USAGE_NAMESPACES_MAX is kept for small namespaces. */
#define RBAC_LIMITS_SHARED_MAX (RBAC_USAGE_NAMESPACES_MAX / 4 * 3)
#define RBAC_LIMITS_SMALL_MAX (RBAC_USAGE_NAMESPACE_MAX / 64)

/* Check a new or updated object. Fails like admission_rules_check(). */
MUST_USE enum err rbac_limits_check(const struct admission *admission);

#endif
