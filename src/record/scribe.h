/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The scribe writes chapters (chapter.h): a draft of one is made beside all other work, then put on
 * the shelf piece by piece.
 *
 * Owner    the caller embeds a draft; deinit accepts a zeroed one.
 * Thread   one at a time: scribe_draft() any that may call the archive's R functions,
 *          scribe_shelve() the archive worker.
 * Limit    a chapter takes at most one in SCRIBE_SHARE of the bytes of the entries since the one
 *          before it, which pack to a fifth.
 */
#ifndef RECORD_SCRIBE_H
#define RECORD_SCRIBE_H

#include "record/chapter.h"
#include "record/recall_log.h"
#include "state/origin.h"
#include "state/view.h"

#define SCRIBE_CHANGES 16384u    /* Least between two chapters, */
#define SCRIBE_BYTES (16u << 20) /* or so many bytes of entries. */
#define SCRIBE_SHARE 12u

struct scribe_draft {
    struct chapter_head head; /* index 0: none is due yet. */
    uint64_t before;          /* Revision of the last chapter there is; 0: none. */
    struct buffer pieces;     /* u32 size and bytes of each, packed. */
    struct buffer guide;      /* Encoded. */
    struct origin_fix fix;    /* Of a chapter of the present. */
    uint32_t replaced;        /* Pieces of the one whose place it takes; 0: there is none. */
    uint32_t next;            /* Piece to be put on the shelf. */
    size_t at;                /* It stands there. */
};

/* Make a chapter of `view`, if one is due there: everything up to it stands in `log`. ERR_CORRUPT,
 * ERR_IO, ERR_NO_MEMORY, ERR_SHUTDOWN. */
MUST_USE enum err scribe_draft(
    struct scribe_draft *draft, const struct recall_log *log, struct view *view);

/* Make the chapter of `view`, behind which a log begins that has no entries before it.
 * ERR_NO_MEMORY.
 */
MUST_USE enum err scribe_begin(struct scribe_draft *draft, struct view *view, uint64_t time_ms);

/* Make a chapter where two are far apart, as they are in logs that had none for long, or came from
 * another server. All up to entry `filled`, 0 at first, was seen to: it moves on, or nothing is
 * left to do. Errors as scribe_draft(). */
MUST_USE enum err scribe_fill(
    struct scribe_draft *draft, const struct recall_log *log, uint64_t *filled);

/* Into a zeroed draft, which gets its head from the caller: what another server has on its shelf.
 * ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err scribe_take_piece(struct scribe_draft *draft, struct bytes packed);
MUST_USE enum err scribe_take_guide(struct scribe_draft *draft, struct bytes encoded);

/* Put the next pieces on the shelf, at last the head: `out_done` says that this was it. One that
 * takes the place of another does so in one step. */
MUST_USE enum err scribe_shelve(struct scribe_draft *draft, const struct archive_ops *ops,
    struct archive *archive, bool *out_done);

/* Have some of the entries packed that lie before the last chapter: nobody reads them but who asks
 * for the past. `out_done`: all are. Archive worker. */
MUST_USE enum err scribe_bundle(
    const struct archive_ops *ops, struct archive *archive, bool *out_done);

void scribe_draft_deinit(struct scribe_draft *draft);

#endif
