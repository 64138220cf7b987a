/* SPDX-License-Identifier: Apache-2.0 */
#include "api/rights.h"

#include "base/text.h"
#include "writer/view_rbac.h"

#define GROUP "rbac.authorization.k8s.io"

void rights_init(struct rights *rights)
{
    *rights = (struct rights){0};
    arena_init(&rights->arena, RIGHTS_MEMORY_MAX);
}

void rights_forget(struct rights *rights)
{
    rbac_destroy(&rights->rbac);
    view_release(&rights->view);
    arena_reset(&rights->arena);
}

void rights_deinit(struct rights *rights)
{
    rights_forget(rights);
    arena_deinit(&rights->arena);
}

void rights_note(struct rights *rights, const struct change *change)
{
    struct object_key key;

    if (rights->rbac != NULL && object_key_decode(change_key(change), &key) == ERR_OK &&
        text_is(key.group, GROUP)) {
        rights_forget(rights);
    }
}

/* Add all objects of one kind. */
const struct rbac *rights_get(struct rights *rights, struct view *view)
{
    if (rights->rbac != NULL) {
        return rights->rbac;
    }
    rights->rbac = rbac_create();
    rights->view = view_ref(view);
    if (rights->rbac == NULL || view_rbac_compile(view, &rights->arena, rights->rbac) != ERR_OK) {
        rights_forget(rights);
    }
    return rights->rbac;
}
