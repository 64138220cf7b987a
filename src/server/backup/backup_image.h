/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes a Raft snapshot (docs/internals/formats/image.md) of a past state. It has no recent command
 * IDs, because no client retries a command across a restore.
 *
 * Thread   any that may read the archive; slow.
 */
#ifndef SERVER_BACKUP_BACKUP_IMAGE_H
#define SERVER_BACKUP_BACKUP_IMAGE_H

#include "history/replay/past_log.h"
#include "state/view.h"

typedef enum err (*backup_image_part_fn)(void *data, struct bytes part);

/* Pass the snapshot to `on_part` in parts of BACKUP_PIECE_SIZE. ERR_NO_MEMORY. */
MUST_USE enum err backup_image_encode(
    struct view *view, backup_image_part_fn on_part, void *data, uint64_t *out_size);

/* Load the oldest past state whose entry is retained, and move `image` to its position.
 * ERR_NOT_FOUND: there is none; ERR_GONE: a purge has left objects incomplete. */
MUST_USE enum err backup_image_read_oldest(const struct past_log *log, struct archive_image *image,
    uint64_t *out_time_ms, struct view **out_view);

#endif
