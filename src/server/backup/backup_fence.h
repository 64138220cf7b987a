/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fencing: ensures that only one cluster, the original or a restored copy, writes to a backup
 * destination (docs/internals/formats/backup.md). A restored cluster may begin its timeline only if
 * nothing was written since the restore. It then closes all other timelines.
 *
 * Thread   one at a time, any; every call blocks.
 */
#ifndef SERVER_BACKUP_BACKUP_FENCE_H
#define SERVER_BACKUP_BACKUP_FENCE_H

#include "server/backup/backup_catalog.h"

/* Call before each write or deletion. ERR_CONFLICT: a later timeline has closed this one. */
MUST_USE enum err backup_fence_check(
    struct backup_store *store, uint64_t timeline, struct error *error);

/*
 * Like backup_fence_check(), but also begin the timeline if the destination has none of its data.
 * `catalog` is a current listing, and may be replaced. Returns ERR_CONFLICT if another cluster uses
 * the destination.
 */
MUST_USE enum err backup_fence_acquire(struct backup_catalog *catalog, struct backup_store *store,
    const struct seal_key *key, const struct backup_name *timeline, struct error *error);

/* Whether a cluster that was restored from the backup has begun a timeline after this one. Other
 * timelines are begun by a cluster that has lost the end of its log. */
bool backup_fence_has_restored(const struct backup_catalog *catalog, uint64_t timeline);

#endif
