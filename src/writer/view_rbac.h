/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The RBAC rules that a view holds.
 */
#ifndef WRITER_VIEW_RBAC_H
#define WRITER_VIEW_RBAC_H

#include "security/rbac.h"
#include "state/view.h"

/* Add all roles and bindings to the empty `rbac`, and seal it. It points into the view and the
 * arena afterwards. ERR_TOO_MANY, ERR_TOO_BIG, ERR_NO_MEMORY, ERR_CORRUPT. */
MUST_USE enum err view_rbac_compile(
    const struct view *view, struct arena *arena, struct rbac *rbac);

#endif
