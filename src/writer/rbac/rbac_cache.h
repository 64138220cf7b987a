/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The compiled roles and bindings of a view, which follow it from one view to the next.
 *
 * Only the objects in which two views differ are compiled (state/object_map_diff.h). A role is
 * decoded once, and shared by the caches of all threads. While the objects exceed the budget
 * (rbac_selection.h), each change of one compiles all again.
 *
 * Owner    the caller's storage. Keeps the objects of the last view alive.
 * Thread   one at a time.
 * Promise  the answers are those of view_rbac_compile() for the same view, whichever came before.
 */
#ifndef WRITER_RBAC_RBAC_CACHE_H
#define WRITER_RBAC_RBAC_CACHE_H

#include "security/rbac.h"
#include "state/view.h"

/* A zeroed struct is empty. */
struct rbac_cache {
    struct view *view; /* NULL: nothing is compiled. */
    struct rbac *rbac;
    uint64_t budget;      /* Bytes; 0: RBAC_SELECTION_BUDGET. */
    uint64_t cost;        /* Of all objects in the view, in bytes. */
    size_t ignored_count; /* Objects that are malformed or over the budget. */
    enum err err;         /* Why nothing is granted; ERR_OK if the objects were compiled. */
    uint64_t compiled;    /* Objects that were added or removed so far. */
};

/* Release everything. The cache can be used again. */
void rbac_cache_deinit(struct rbac_cache *cache);

/* Get the rules of `view`, or NULL without memory. They are valid until the next call. */
const struct rbac *rbac_cache_get(struct rbac_cache *cache, const struct view *view);

/* Move on to `view` if anything is compiled, so that an idle cache keeps no old objects alive. */
void rbac_cache_refresh(struct rbac_cache *cache, const struct view *view);

#endif
