/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Owners on the way back: which of them stand when all is done, and what is left behind until then.
 *
 * Owner    documents belong to the tree's arena.
 * Thread   any: pure functions.
 */
#ifndef HISTORY_ROLLBACK_ROLLBACK_OWNER_H
#define HISTORY_ROLLBACK_ROLLBACK_OWNER_H

#include "history/rollback/rollback.h"
#include "state/object_peek.h"

enum rollback_owner {
    ROLLBACK_OWNER_GONE,   /* And it stays so, or another has its name. */
    ROLLBACK_OWNER_THERE,  /* All the time. */
    ROLLBACK_OWNER_RETURNS /* It is gone, and comes back as the same object. */
};

/* What becomes of an owner that an object in `namespace` names. */
enum rollback_owner rollback_owner_judge(const struct rollback_source *source,
    const struct rollback_scope *scope, struct bytes namespace, const struct object_owner *owner);

/* Whether `object`, which is there, has an owner that returns: the garbage collector may have
 * decided already that the object goes. */
bool rollback_owner_left(const struct rollback_source *source, const struct rollback_scope *scope,
    const struct object *object);

/* Take references to owners that are gone out of `object`, which would go after them. */
void rollback_owner_trim(struct tree *tree, const struct rollback_source *source,
    const struct rollback_scope *scope, struct bytes namespace, struct doc *object);

#endif
