/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Merkle hashes that accompany a snapshot in a continuous backup. A log that is restored from
 * that snapshot on needs them for checkpoints and proofs (docs/internals/formats/backup.md).
 *
 * Thread   as the R and W functions of archive.h.
 */
#ifndef SERVER_BACKUP_BACKUP_HASHES_H
#define SERVER_BACKUP_BACKUP_HASHES_H

#include "history/replay/past_log.h"
#include "log/transfer/tree_transfer.h"

typedef enum err (*backup_hashes_part_fn)(void *data, struct bytes part);
typedef enum err (*backup_hashes_tile_fn)(
    void *data, const struct tree_tile *tile, struct bytes hashes);

/* R. Encode the hashes up to `log->last_index`, in parts. ERR_GONE: the server lacks some. */
MUST_USE enum err backup_hashes_encode(
    const struct past_log *log, backup_hashes_part_fn on_part, void *data);

/* Call `on_tile` for each tile of a part. ERR_MALFORMED. */
MUST_USE enum err backup_hashes_decode(
    struct bytes part, backup_hashes_tile_fn on_tile, void *data);

#endif
