/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The text of a signed checkpoint: a log's size and Merkle root (C2SP tlog-checkpoint). For the
 * signature, see security/note.h.
 *
 * Thread   any: pure functions.
 */
#ifndef LOG_CHECKPOINT_H
#define LOG_CHECKPOINT_H

#include "log/merkle.h"

/* After a restore, the log is another one. Its origin continues with this and the timeline's ID. */
#define CHECKPOINT_TIMELINE "/timeline-"

struct checkpoint {
    struct bytes origin; /* Identifies the log by the name of its signing key. */
    uint64_t size;       /* The number of entries. */
    struct merkle_hash root;
};

/* Append the text. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err checkpoint_encode(const struct checkpoint *checkpoint, struct buffer *out_text);

/* Parse the first three lines and ignore the rest. `origin` points into `text`. ERR_MALFORMED. */
MUST_USE enum err checkpoint_decode(struct bytes text, struct checkpoint *out_checkpoint);

/* The origin without a timeline. */
struct bytes checkpoint_cluster(const struct checkpoint *checkpoint);

/* Whether the checkpoint is that of another restored timeline of the same cluster, which is not
 * older than the log with `origin`. The two may then differ although that log was not rewritten. */
bool checkpoint_is_of_branch(const struct checkpoint *checkpoint, struct bytes origin);

#endif
