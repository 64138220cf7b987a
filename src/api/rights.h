/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rights that a state gives: its roles and bindings, compiled when they are first asked for and
 * again when one of them has changed.
 *
 * Owner    the front; init/deinit.
 * Thread   the front's thread.
 */
#ifndef API_RIGHTS_H
#define API_RIGHTS_H

#include "base/arena.h"
#include "security/rbac.h"
#include "state/change.h"
#include "state/view.h"

#define RIGHTS_MEMORY_MAX (768u << 20)

/* A zeroed struct is empty. */
struct rights {
    struct arena arena; /* Of the documents. */
    struct view *view;  /* They point into its objects. */
    struct rbac *rbac;  /* NULL: to be compiled. */
};

void rights_init(struct rights *rights);
void rights_deinit(struct rights *rights);

/* Look whether the change is about roles or bindings. */
void rights_note(struct rights *rights, const struct change *change);

/* The state was replaced. */
void rights_forget(struct rights *rights);

/* What holds in `view`; NULL without memory. Valid until the next call of a function here. */
const struct rbac *rights_get(struct rights *rights, struct view *view);

#endif
