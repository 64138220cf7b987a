/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The body of an entry of kind 2 or 6: which entries' bodies every server removes for good.
 *
 * An empty list of operations, since nothing in the state changes and no revision is taken, then an
 * array of indices, ascending (docs/internals/formats/entry.md). In kind 6 each stands with what
 * the entry did, without the data: so the log can still be played from before it.
 *
 * Thread   any: pure functions.
 * Limit    PURGE_MAX entries.
 */
#ifndef LOG_PURGE_H
#define LOG_PURGE_H

#include "base/buffer.h"

#define PURGE_MAX 1024

struct purge {
    uint64_t indices[PURGE_MAX];
    struct bytes taken[PURGE_MAX]; /* Kind 6: the operations of each, as state/command.h strips
                                      them; they point into what was decoded. */
    uint32_t count;
    bool has_taken; /* It is of kind 6. */
};

/* Append the body, without the log's salt. ERR_INVALID: none, too many, or not ascending;
 * ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err purge_encode(const struct purge *purge, struct buffer *out);

/* `has_taken`: the body is of kind 6. ERR_MALFORMED. */
MUST_USE enum err purge_decode(struct bytes body, bool has_taken, struct purge *out_purge);

#endif
