/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Selects the roles and bindings of a view that authorization uses, and compiles them.
 *
 * These are all well-formed ones, unless they cost more than a budget (state/rbac/rbac_usage.h).
 * The budget is above the limits for writes, but a state can hold more: from an older release, an
 * import, a mirror, a rollback or concurrent writes. Then the cluster-scoped objects get at least a
 * quarter of the budget, and all namespaces get the same cap, the highest that fits. Below its cap,
 * a scope keeps everything. Above it, older objects come first.
 *
 * RBAC has no rules that deny, so an ignored object can only take permissions away.
 *
 * Owner    the caller's storage; it points into the view.
 * Thread   any: pure functions.
 */
#ifndef WRITER_RBAC_RBAC_SELECTION_H
#define WRITER_RBAC_RBAC_SELECTION_H

#include "security/rbac.h"
#include "state/rbac/rbac_usage.h"
#include "state/view.h"

#define RBAC_SELECTION_BUDGET (UINT64_C(256) << 20)

/* An arena of this size holds the objects of that budget, with the gaps between its blocks. */
#define RBAC_SELECTION_MEMORY_MAX (3 * RBAC_SELECTION_BUDGET)

enum rbac_selection_state { RBAC_SELECTION_USED, RBAC_SELECTION_MALFORMED, RBAC_SELECTION_EXCESS };

struct rbac_selection_item {
    const struct object *object;
    struct bytes namespace;
    uint64_t cost;
    enum rbac_selection_state state;
};

/* A zeroed struct is empty. */
struct rbac_selection {
    struct rbac_selection_item *items; /* Every role and binding of the view. */
    size_t count;
    size_t ignored_count; /* Items that are not RBAC_SELECTION_USED. */
};

/* `budget` is at most RBAC_SELECTION_BUDGET. The view needs no index. ERR_NO_MEMORY. */
MUST_USE enum err rbac_selection_init(
    struct rbac_selection *selection, const struct view *view, uint64_t budget);
void rbac_selection_deinit(struct rbac_selection *selection);

/* Decode an object's name and the fields of its `usage`. The result points into the object and the
 * arena. ERR_TOO_BIG, ERR_NO_MEMORY; any other error means that the object is malformed. */
MUST_USE enum err rbac_selection_document(
    struct bytes name, const struct rbac_usage *usage, struct arena *arena, struct doc *out_doc);

/* Add the selected objects to the empty `rbac`, and seal it. It then points into the view and the
 * arena. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err rbac_selection_compile(
    struct rbac_selection *selection, struct arena *arena, struct rbac *rbac);

#endif
