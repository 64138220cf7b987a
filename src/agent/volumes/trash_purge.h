/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Empties the node's volume trash when disk space is low, oldest volumes first.
 *
 * It only deletes TrashedVolumes. The servers then release the volumes, and reclaim.h erases them,
 * so the log decides a race with an undelete. Each pass deletes twice as many as the one before.
 * It skips those that a restore has brought back, because they may have been in use since.
 *
 * Owner    the caller's storage: set the first five fields and zero the rest. Call
 *          trash_purge_deinit() before the client is destroyed.
 * Thread   loop thread.
 */
#ifndef AGENT_VOLUMES_TRASH_PURGE_H
#define AGENT_VOLUMES_TRASH_PURGE_H

#include "agent/volumes/reclaim.h"

struct trash_purge {
    struct env *env;
    struct api_client *client;
    struct reclaim *reclaim;
    const char *node;
    const char *data_dir;

    struct api_request *request;
    struct arena arena;
    struct doc chosen;      /* Names of the volumes that this pass has yet to delete. */
    unsigned passes;        /* Since the pressure began. */
    bool must_reclaim;      /* Volumes were deleted since the last round of reclaim.h began. */
    uint64_t wait_until_ms; /* Evictions wait until then; 0: there is no pressure. */
    uint64_t list_again_ms; /* Not 0: the last list failed or was empty. */
    bool is_reachable;      /* The last list succeeded. */
};

/* Abandons the pass. The purge can be used again. */
void trash_purge_deinit(struct trash_purge *purge);

/* Call this after each measurement of the disk. Returns whether pod evictions should wait, which is
 * for a minute at most. */
bool trash_purge_step(struct trash_purge *purge, bool has_pressure);

#endif
