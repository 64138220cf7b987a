/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds generated ConfigMaps and Secrets whose names changed with their contents, as those of
 * kustomize's generators do. Two names are a rename only if they differ in nothing but a hash
 * suffix, an object's reference moved from one to the other, and neither has another partner.
 *
 * A scope is a text that the caller chooses. It separates namespaces, and unrelated changes.
 *
 * Owner    the caller's storage; a zeroed struct is empty. All calls take the same tree, which
 *          records failures. Scopes and fields must outlive the struct.
 * Thread   any: pure functions.
 * Limit    with more than RENAMES_MAX moved references, nothing is a rename.
 */
#ifndef HISTORY_DIFF_RENAMES_H
#define HISTORY_DIFF_RENAMES_H

#include "history/diff/diff.h"

#define RENAMES_MAX 1024

struct rename {
    struct bytes scope, from, to;
    bool is_secret;
    bool is_shown; /* renames_describe() has succeeded. */
    struct rename *next;
};

struct renames {
    struct rename *first;
    uint32_t count;
};

/* Whether `object`, which has "group", "resource" and "name", could be part of a rename. */
bool renames_is_generated(const struct doc *object);

/* Note the references that moved in `fields`, the diff_doc() of one object's update. */
void renames_add(
    struct renames *renames, struct tree *tree, struct bytes scope, const struct doc *fields);

/* The rename that leads to `object`; NULL if there is none. */
struct rename *renames_find(
    const struct renames *renames, struct bytes scope, const struct doc *object);

/* Set "renamed" in `item`, the creation, given the diff of the two objects. Nothing is set if a
 * mirror has only digests of their values, which cannot be compared. */
void renames_describe(
    struct tree *tree, struct rename *rename, const struct diff *diff, struct doc *item);

/* Set "renamedTo" in `item`, the deletion of `object`, if its rename is described. */
void renames_mark_deletion(const struct renames *renames, struct tree *tree, struct bytes scope,
    const struct doc *object, struct doc *item);

/* Set "followsRename" in those of `fields` that change nothing but described names. */
void renames_mark_fields(
    const struct renames *renames, struct tree *tree, struct bytes scope, struct doc *fields);

#endif
