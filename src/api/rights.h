/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The permissions that the roles and bindings of a state give to API requests. They are compiled
 * when first needed, and then follow each view that is passed in (writer/rbac/rbac_cache.h).
 *
 * Owner    the front; init/deinit.
 * Thread   the front's thread.
 */
#ifndef API_RIGHTS_H
#define API_RIGHTS_H

#include "security/rbac.h"
#include "state/view.h"
#include "writer/rbac/rbac_cache.h"

/* A zeroed struct is empty. */
struct rights {
    struct rbac_cache cache;
    struct rbac *nothing; /* Grants nothing; NULL until it is needed. */
    size_t ignored_count; /* The cache's, when it was last logged. */
    enum err err;         /* The same. */
};

void rights_init(struct rights *rights);
void rights_deinit(struct rights *rights);

/* Release the compiled rules and their view. */
void rights_forget(struct rights *rights);

/* What holds in `view`; NULL without memory. Valid until the next call of a function here. */
const struct rbac *rights_get(struct rights *rights, struct view *view);

#endif
