/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Adds writes of built-in kinds to a reconcile result.
 *
 * Owner    documents belong to the arena of the input.
 * Promise  if `tree`, which built the document, has failed, its error is returned and nothing is
 *          added. Other errors are those of reaction_decide().
 */
#ifndef CONTROLLERS_COMMON_REACTION_WRITE_H
#define CONTROLLERS_COMMON_REACTION_WRITE_H

#include "controllers/reaction.h"
#include "schema/builtin.h"
#include "schema/tree.h"

/* Create the object if `is_new`, and otherwise update it. */
MUST_USE enum err reaction_write(struct reaction *reaction, const struct tree *tree,
    enum builtin kind, struct doc doc, bool is_new);
MUST_USE enum err reaction_create(
    struct reaction *reaction, const struct tree *tree, enum builtin kind, struct doc doc);
MUST_USE enum err reaction_update(
    struct reaction *reaction, const struct tree *tree, enum builtin kind, struct doc doc);

/* Delete the object with its default grace period. */
MUST_USE enum err reaction_delete(struct reaction *reaction, enum builtin kind, struct doc doc);

/* Delete a pod without a grace period. */
MUST_USE enum err reaction_force_delete_pod(struct reaction *reaction, struct doc pod);

/* Replace the status of `owner`. After other decisions, it is written even if it is unchanged,
 * so that two leaders cannot both act on the same version of the owner. */
MUST_USE enum err reaction_update_status(struct reaction *reaction, struct tree *tree,
    enum builtin kind, const struct doc *owner, struct doc status);

/* Reconcile again at `at_ms`, unless an earlier time is already set. */
void reaction_requeue_at(struct reaction *reaction, uint64_t at_ms);

#endif
