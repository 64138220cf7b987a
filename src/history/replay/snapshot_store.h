/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The chapters that stand on the archive's shelf, and that still lead to an entry that is kept.
 *
 * Thread   any that may call the archive's R functions.
 * Errors   ERR_NOT_FOUND: there is none; ERR_VERSION, ERR_CORRUPT, ERR_IO.
 */
#ifndef HISTORY_REPLAY_SNAPSHOT_STORE_H
#define HISTORY_REPLAY_SNAPSHOT_STORE_H

#include "history/replay/past_log.h"
#include "history/replay/snapshot.h"
#include "history/replay/snapshot_toc.h"

/* The last chapter whose state is that behind entry `index`, or an entry before it. */
MUST_USE enum err snapshot_store_last(
    const struct past_log *log, uint64_t index, struct snapshot_head *out_head);

/* The first chapter at or behind entry `index`. */
MUST_USE enum err snapshot_store_next(
    const struct past_log *log, uint64_t index, struct snapshot_head *out_head);

/* The oldest chapter. */
MUST_USE enum err snapshot_store_first(const struct past_log *log, struct snapshot_head *out_head);

/* The last chapter where no entry up to it has a time after `time_ms`. */
MUST_USE enum err snapshot_store_as_of(
    const struct past_log *log, uint64_t time_ms, struct snapshot_head *out_head);

/* Append piece `number`, from 0 on, of a chapter: SNAPSHOT_PIECE bytes at most. ERR_GONE: it is no
 * longer there. */
MUST_USE enum err snapshot_store_piece(const struct past_log *log, const struct snapshot_head *head,
    uint32_t number, struct buffer *out);

/* Its guide, into a zeroed one. A chapter that has none is one section. ERR_NO_MEMORY. */
MUST_USE enum err snapshot_store_toc(
    const struct past_log *log, const struct snapshot_head *head, struct snapshot_toc *out_toc);

#endif
