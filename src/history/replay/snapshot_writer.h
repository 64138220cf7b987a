/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The scribe writes chapters (snapshot.h): a draft of one is made beside all other work, then put
 * on the shelf piece by piece.
 *
 * Owner    the caller embeds a draft; deinit accepts a zeroed one.
 * Thread   one at a time: snapshot_writer_draft() any that may call the archive's R functions,
 *          snapshot_writer_store() the archive worker.
 * Limit    a chapter takes at most one in SNAPSHOT_WRITER_SHARE of the bytes of the entries since
 * the one before it, which pack to a fifth.
 */
#ifndef HISTORY_REPLAY_SNAPSHOT_WRITER_H
#define HISTORY_REPLAY_SNAPSHOT_WRITER_H

#include "history/replay/past_log.h"
#include "history/replay/snapshot.h"
#include "state/origin.h"
#include "state/view.h"

#define SNAPSHOT_WRITER_CHANGES 16384u    /* Least between two chapters, */
#define SNAPSHOT_WRITER_BYTES (16u << 20) /* or so many bytes of entries. */
#define SNAPSHOT_WRITER_SHARE 12u

struct snapshot_writer_draft {
    struct snapshot_head head;           /* index 0: none is due yet. */
    uint64_t before;                     /* Revision of the last chapter there is; 0: none. */
    struct buffer pieces;                /* u32 size and bytes of each, packed. */
    struct buffer toc;                   /* Encoded. */
    struct origin_state_hash state_hash; /* Of a chapter of the present. */
    uint32_t replaced; /* Pieces of the one whose place it takes; 0: there is none. */
    uint32_t next;     /* Piece to be put on the shelf. */
    size_t at;         /* It stands there. */
};

/* Make a chapter of `view`, if one is due there: everything up to it stands in `log`. ERR_CORRUPT,
 * ERR_IO, ERR_NO_MEMORY, ERR_SHUTDOWN. */
MUST_USE enum err snapshot_writer_draft(
    struct snapshot_writer_draft *draft, const struct past_log *log, struct view *view);

/* Make the chapter of `view`, behind which a log begins that has no entries before it.
 * ERR_NO_MEMORY.
 */
MUST_USE enum err snapshot_writer_begin(
    struct snapshot_writer_draft *draft, struct view *view, uint64_t time_ms);

/* Make a chapter where two are far apart, as they are in logs that had none for long, or came from
 * another server. All up to entry `filled`, 0 at first, was seen to: it moves on, or nothing is
 * left to do. Errors as snapshot_writer_draft(). */
MUST_USE enum err snapshot_writer_fill(
    struct snapshot_writer_draft *draft, const struct past_log *log, uint64_t *filled);

/* Into a zeroed draft, which gets its head from the caller: what another server has on its shelf.
 * ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err snapshot_writer_take_piece(
    struct snapshot_writer_draft *draft, struct bytes packed);
MUST_USE enum err snapshot_writer_take_toc(
    struct snapshot_writer_draft *draft, struct bytes encoded);

/* Put the next pieces on the shelf, at last the head: `out_done` says that this was it. One that
 * takes the place of another does so in one step. */
MUST_USE enum err snapshot_writer_store(struct snapshot_writer_draft *draft,
    const struct archive_ops *ops, struct archive *archive, bool *out_done);

/* Have some of the entries packed that lie before the last chapter: nobody reads them but who asks
 * for the past. `out_done`: all are. Archive worker. */
MUST_USE enum err snapshot_writer_bundle(
    const struct archive_ops *ops, struct archive *archive, bool *out_done);

void snapshot_writer_draft_deinit(struct snapshot_writer_draft *draft);

#endif
