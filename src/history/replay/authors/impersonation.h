/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Who really made a change under impersonation. An entry's body has the impersonator's details. Its
 * header, which cannot be erased, has the name.
 *
 * Owner    results point into the entry or the tree's arena.
 * Thread   any: pure functions.
 */
#ifndef HISTORY_REPLAY_AUTHORS_IMPERSONATION_H
#define HISTORY_REPLAY_AUTHORS_IMPERSONATION_H

#include "log/entry.h"
#include "schema/tree.h"

/*
 * The impersonator's "username" and whatever else remains of their details; null if the entry was
 * not impersonated. `details` is the user map of the entry's origin, or NULL.
 */
struct doc impersonation_find(
    struct tree *tree, const struct actor *actor, const struct doc *details);

/* The impersonator's name in a header; empty if there is none. */
struct bytes impersonation_name(const struct actor *actor);

/* "IMPERSONATOR as USER", or only the user if `impersonator` is empty. */
struct bytes impersonation_format(
    struct arena *arena, struct bytes impersonator, struct bytes user);

/* `name`, followed by the session name or the candidates that a mirror gives in a query's `who`. */
struct bytes impersonation_add_hints(struct arena *arena, struct bytes name, const struct doc *who);

/* The author in the "who" of a query's result: a controller, or a user in that form. */
struct bytes impersonation_author(struct arena *arena, const struct doc *who);

#endif
