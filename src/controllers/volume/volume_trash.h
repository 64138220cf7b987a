/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The trash for local volumes (docs/internals/decisions/0281-volume-trash.md). Each arrow is one
 * log entry, and only a Released PersistentVolume makes a node erase a directory:
 *
 *   bound volume ──claim deleted──▶ TrashedVolume ──expired, deleted──▶ volume to be erased
 *        ▲                                │
 *        └────────────undelete────────────┘
 *
 * Owner    documents belong to the arena.
 * Thread   any: pure functions.
 */
#ifndef CONTROLLERS_VOLUME_VOLUME_TRASH_H
#define CONTROLLERS_VOLUME_VOLUME_TRASH_H

#include "controllers/reactor.h"
#include "schema/tree.h"

#define VOLUME_TRASH_FINALIZER "reckon.dev/erase-volume"

/* Add the decisions that replace `volume`, whose data is on `node`, with a TrashedVolume.
 * ERR_NO_MEMORY, ERR_TOO_BIG. */
MUST_USE enum err volume_trash_add(const struct reactor_input *input, struct reaction *reaction,
    const struct doc *volume, struct bytes node, int64_t retention_s);

/* Whether the path of a PersistentVolume other than `own`, which may be NULL, leads into
 * `directory`. That is how an administrator recovers or moves data by hand. */
bool volume_trash_is_directory_used(
    const struct view *view, struct bytes directory, const struct object *own);

/* Annotate a PersistentVolume so that it is erased without going to the trash. */
void volume_trash_exempt(struct tree *tree, struct doc *volume);

/* The PersistentVolume that a TrashedVolume describes, without a UID or a status. */
struct doc volume_trash_content(struct tree *tree, const struct doc *trashed);

/* In a restored cluster, annotate an undeleted volume so that its node checks for its data. */
void volume_trash_mark_undeleted(const struct view *view, struct tree *tree, struct doc *volume);

#endif
