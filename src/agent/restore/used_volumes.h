/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The node's record of the local volumes that it has mounted. After a restore, it tells a volume
 * that never had a directory from one that has lost it (docs/internals/formats/used-volumes.md).
 *
 * Thread   any; all functions block.
 * Limit    one file of 1 MiB. Names with the same hash count as used together.
 */
#ifndef AGENT_RESTORE_USED_VOLUMES_H
#define AGENT_RESTORE_USED_VOLUMES_H

#include "base/env.h"

/* Create the record unless it exists. It covers the volumes that are created after `now_s`. */
void used_volumes_begin(struct env *env, const char *data_dir, uint64_t now_s);

/* Record a mount. If the record cannot be written, it is discarded with a warning. */
void used_volumes_add(struct env *env, const char *data_dir, struct bytes name);

/* Whether the record proves that a volume that was created at `created_s` was never mounted. */
bool used_volumes_excludes(
    struct env *env, const char *data_dir, struct bytes name, int64_t created_s);

#endif
