/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Recognizes a local volume that a restore has brought back without its directory
 * (docs/internals/decisions/0340-nodes-after-a-restore.md).
 *
 * Thread   any; the functions with an `env` block.
 */
#ifndef AGENT_RESTORE_LOST_VOLUME_H
#define AGENT_RESTORE_LOST_VOLUME_H

#include "base/doc.h"
#include "base/env.h"

/* Whether the object was created before the restore that began `incarnation`. */
bool lost_volume_predates(const struct doc *object, uint64_t incarnation);

/* The last incarnation that the node knows of, or 0. */
uint64_t lost_volume_read_incarnation(struct env *env, const char *data_dir);

/* The NAME of a PersistentVolume whose local path is persistent/NAME, or else nothing. */
struct bytes lost_volume_directory(const struct doc *volume);

/* ERR_GONE if the PersistentVolume predates the last restore that the node knows of, may have
 * been mounted, and has no directory. Accepts NULL. */
MUST_USE enum err lost_volume_check(
    struct env *env, const char *data_dir, const struct doc *volume, struct error *error);

/* Record that the PersistentVolume was mounted, if it has a directory here. Accepts NULL. */
void lost_volume_note_mount(struct env *env, const char *data_dir, const struct doc *volume);

#endif
