/* SPDX-License-Identifier: Apache-2.0 */
#include "api/rights.h"

#include "base/trace.h"
#include "state/mirror.h"

void rights_init(struct rights *rights)
{
    *rights = (struct rights){0};
}

void rights_deinit(struct rights *rights)
{
    rights_forget(rights);
    rbac_destroy(&rights->nothing);
}

void rights_forget(struct rights *rights)
{
    rbac_cache_deinit(&rights->cache);
}

static void log_problems(struct rights *rights)
{
    const struct rbac_cache *cache = &rights->cache;

    if (cache->err != ERR_OK && cache->err != rights->err) {
        trace(TRACE_ERROR, "api",
            "cannot compile the roles and bindings, so they grant nothing: %s",
            err_text(cache->err));
    }
    if (cache->ignored_count > 0 && cache->ignored_count != rights->ignored_count) {
        trace(TRACE_WARNING, "api",
            "%zu roles and bindings are malformed or over the size limit, and grant nothing; run "
            "reckon doctor",
            cache->ignored_count);
    }
    rights->err = cache->err;
    rights->ignored_count = cache->ignored_count;
}

const struct rbac *rights_get(struct rights *rights, struct view *view)
{
    const struct rbac *rbac;

    /* A mirror's roles and bindings grant nothing while it cannot follow them. */
    if (mirror_rbac_problem(view).size > 0) {
        rights->nothing = rights->nothing != NULL ? rights->nothing : rbac_create();
        return rights->nothing;
    }
    rbac = rbac_cache_get(&rights->cache, view);
    if (rbac == NULL) {
        trace(TRACE_ERROR, "api",
            "cannot compile the roles and bindings, so they grant nothing: %s",
            err_text(ERR_NO_MEMORY));
    }
    log_problems(rights);
    return rbac;
}
