/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Binds a PersistentVolumeClaim to a PersistentVolume. One log entry updates both, so a half-bound
 * pair never exists.
 *
 * Owner    decisions belong to the arena of the input.
 * Thread   any: pure functions.
 */
#ifndef CONTROLLERS_VOLUME_VOLUME_BINDING_H
#define CONTROLLERS_VOLUME_VOLUME_BINDING_H

#include "controllers/reactor.h"
#include "controllers/volume/volume_claim.h"

/* Where in its data directory a node has the folders that it makes. */
#define VOLUME_BINDING_FOLDER "persistent"

/* The reason in the status of a volume whose folder the node has removed. */
#define VOLUME_BINDING_REMOVED "FolderRemoved"

/* The decisions to give `volume`, which nobody else has, to the claim: two, and the last one may be
 * joined to what follows. ERR_TOO_MANY, ERR_NO_MEMORY, ERR_TOO_BIG. */
MUST_USE enum err volume_binding_take(const struct reactor_input *input, struct reaction *reaction,
    const struct volume_claim *claim, const struct doc *volume);

/* The same with a new volume: a folder that the node makes. */
MUST_USE enum err volume_binding_make(const struct reactor_input *input, struct reaction *reaction,
    const struct volume_claim *claim, struct bytes node);

/* Ask whoever makes the volumes of the claim's class for one that `node` (empty: any) can reach;
 * nothing where that was done. */
MUST_USE enum err volume_binding_ask(const struct reactor_input *input, struct reaction *reaction,
    const struct volume_claim *claim, struct bytes node);

#endif
