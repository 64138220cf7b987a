/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Merkle hashes that outlive their entries, as one server copies them from another. They cannot
 * be computed again. Only the LMDB archive has them (archive_lmdb_tree.c).
 *
 * An inventory lists what a server can prove, as ascending 8-byte numbers: 0 if it can compute the
 * root of its log, and N + 1 for each span N that holds the end of a checkpoint which it can
 * verify.
 *
 * Thread   as the R and W functions of archive.h.
 */
#ifndef LOG_TRANSFER_TREE_TRANSFER_H
#define LOG_TRANSFER_TREE_TRANSFER_H

#include "log/archive.h"

/* Hashes as merkle_read_fn names them. */
struct tree_tile {
    unsigned level;
    uint64_t number;
    uint32_t count;
};

/* R. Append the inventory. */
MUST_USE enum err tree_transfer_list(struct archive *archive, struct buffer *out);

/* W. Keep the hashes for the checkpoints in another server's inventory too. */
MUST_USE enum err tree_transfer_mark(struct archive *archive, struct bytes inventory);

/* R. Advance `tile`, which starts zeroed, to the next one that is missing. ERR_NOT_FOUND. */
MUST_USE enum err tree_transfer_find_missing(struct archive *archive, struct tree_tile *tile);

/* W. ERR_MALFORMED: the size is wrong, or the hashes contradict those that the archive has. */
MUST_USE enum err tree_transfer_put(
    struct archive *archive, const struct tree_tile *tile, struct bytes hashes);

/* Whether `inventory` has everything that `other` has. */
bool tree_transfer_covers(struct bytes inventory, struct bytes other);

#endif
