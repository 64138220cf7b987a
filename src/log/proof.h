/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Older entries from another server, proved: whether they are those that came before ours.
 *
 * An image names the chain value at its index. A chain value stands for everything before it, so
 * entries that lead to it from a value the other server names are the ones that were committed, and
 * that value is the right one too (docs/internals/formats/entry.md).
 *
 * Thread   any: pure functions.
 */
#ifndef LOG_PROOF_H
#define LOG_PROOF_H

#include "log/archive.h"

/* What stands before the floor's entry. `out_floor` is that of the first entry of `piece`.
 * ERR_INVALID: the last entry of `piece` is not the one before `floor`, or its chain is not known.
 * ERR_CORRUPT: they do not lead to it. */
MUST_USE enum err proof_check(const struct archive_piece *piece, const struct chain *before,
    const struct archive_floor *floor, struct archive_floor *out_floor);

/* The oldest entry that another server can verify. After retention, `floor->chain` is the value
 * before the floor, or zeros if that is unknown. */
uint64_t proof_first(const struct archive_floor *floor);

#endif
