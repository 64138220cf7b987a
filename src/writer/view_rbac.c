/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/view_rbac.h"

#include "base/auto.h"
#include "base/try.h"
#include "writer/rbac/rbac_selection.h"

enum err view_rbac_compile(const struct view *view, struct arena *arena, struct rbac *rbac)
{
    AUTO(rbac_selection_deinit) struct rbac_selection selection = {0};

    TRY(rbac_selection_init(&selection, view, RBAC_SELECTION_BUDGET));
    return rbac_selection_compile(&selection, arena, rbac);
}
