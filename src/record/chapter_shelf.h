/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The chapters that stand on the archive's shelf, and that still lead to an entry that is kept.
 *
 * Thread   any that may call the archive's R functions.
 * Errors   ERR_NOT_FOUND: there is none; ERR_VERSION, ERR_CORRUPT, ERR_IO.
 */
#ifndef RECORD_CHAPTER_SHELF_H
#define RECORD_CHAPTER_SHELF_H

#include "record/chapter.h"
#include "record/chapter_guide.h"
#include "record/recall_log.h"

/* The last chapter whose state is that behind entry `index`, or an entry before it. */
MUST_USE enum err chapter_shelf_last(
    const struct recall_log *log, uint64_t index, struct chapter_head *out_head);

/* The first chapter at or behind entry `index`. */
MUST_USE enum err chapter_shelf_next(
    const struct recall_log *log, uint64_t index, struct chapter_head *out_head);

/* The oldest chapter. */
MUST_USE enum err chapter_shelf_first(const struct recall_log *log, struct chapter_head *out_head);

/* The last chapter where no entry up to it has a time after `time_ms`. */
MUST_USE enum err chapter_shelf_as_of(
    const struct recall_log *log, uint64_t time_ms, struct chapter_head *out_head);

/* Append piece `number`, from 0 on, of a chapter: CHAPTER_PIECE bytes at most. ERR_GONE: it is no
 * longer there. */
MUST_USE enum err chapter_shelf_piece(const struct recall_log *log, const struct chapter_head *head,
    uint32_t number, struct buffer *out);

/* Its guide, into a zeroed one. A chapter that has none is one section. ERR_NO_MEMORY. */
MUST_USE enum err chapter_shelf_guide(
    const struct recall_log *log, const struct chapter_head *head, struct chapter_guide *out_guide);

#endif
