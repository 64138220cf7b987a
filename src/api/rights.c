/* SPDX-License-Identifier: Apache-2.0 */
#include "api/rights.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/trace.h"
#include "state/mirror.h"
#include "writer/rbac/rbac_selection.h"

#define GROUP "rbac.authorization.k8s.io"

_Static_assert(RIGHTS_MEMORY_MAX >= RBAC_SELECTION_MEMORY_MAX, "the arena holds a selection");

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
    AUTO(rbac_selection_deinit) struct rbac_selection selection = {0};
    enum err err;

    if (mirror_rbac_problem(view).size > 0) {
        return rbac_seal(rights->rbac);
    }
    err = rbac_selection_init(&selection, view, RBAC_SELECTION_BUDGET);
    if (err == ERR_OK) {
        err = rbac_selection_compile(&selection, &rights->arena, rights->rbac);
    }
    if (err == ERR_OK && selection.ignored_count > 0) {
        trace(TRACE_WARNING, "api",
            "%zu roles and bindings are malformed or over the size limit, and grant nothing; run "
            "reckon doctor",
            selection.ignored_count);
    }
    if (err != ERR_OK) {
        trace(TRACE_ERROR, "api",
            "cannot compile the roles and bindings, so they grant nothing: %s", err_text(err));
    }
    if (err == ERR_OK || err == ERR_NO_MEMORY) {
        return err;
    }
    /* Another attempt would fail too, so keep an empty result until the objects change. */
    rbac_destroy(&rights->rbac);
    arena_reset(&rights->arena);
    rights->rbac = rbac_create();
    return rights->rbac == NULL ? ERR_NO_MEMORY : rbac_seal(rights->rbac);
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
