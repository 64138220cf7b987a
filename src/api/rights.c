/* SPDX-License-Identifier: Apache-2.0 */
#include "api/rights.h"

#include "base/text.h"
#include "state/mirror.h"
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

static bool changes_staleness(const struct object_key *key, const struct change *change)
{
    return text_is(key->resource, MIRROR_RESOURCE) && text_is(key->group, MIRROR_GROUP) &&
           !bytes_are_equal(
               mirror_rbac_stale_since(change->before), mirror_rbac_stale_since(change->after));
}

void rights_note(struct rights *rights, const struct change *change)
{
    struct object_key key;

    if (rights->rbac != NULL && object_key_decode(change_key(change), &key) == ERR_OK &&
        (text_is(key.group, GROUP) || changes_staleness(&key, change))) {
        rights_forget(rights);
    }
}

/* A mirror's roles and bindings grant nothing while it cannot follow them. */
static enum err compile(struct rights *rights, const struct view *view)
{
    return mirror_rbac_problem(view).size > 0
               ? rbac_seal(rights->rbac)
               : view_rbac_compile(view, &rights->arena, rights->rbac);
}

const struct rbac *rights_get(struct rights *rights, struct view *view)
{
    if (rights->rbac != NULL) {
        return rights->rbac;
    }
    rights->rbac = rbac_create();
    rights->view = view_ref(view);
    if (rights->rbac == NULL || compile(rights, view) != ERR_OK) {
        rights_forget(rights);
    }
    return rights->rbac;
}
