/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Recent command ids: what makes a retried command exactly-once.
 *
 * Part of the replicated state: every server updates it alike from committed entries, and it is
 * carried in images. An id leaves when it is older than RECENT_AGE_MS, or when RECENT_MAX newer
 * ones are there. Its age is counted by the leaders' times in the entries, of which each adds at
 * most RECENT_STEP_MS: that the next leader's clock is ahead must not empty the table.
 *
 * Whether a command that is not in the table can have been dropped from it is told by where the log
 * stood before it was proposed for the first time. Where that is not known, the time inside its id
 * has to do: the leader refuses ids older than one that was dropped, and those that are more than
 * RECENT_AHEAD_MS ahead of its own clock, since the table does not let such ids, once dropped,
 * stand for all that are older.
 *
 * Owner    create/destroy; one per server.
 * Thread   loop thread; an image's bytes are made on any one other.
 * Limit    RECENT_MAX ids; memory grows with use and shrinks again.
 */
#ifndef LOG_RECENT_H
#define LOG_RECENT_H

#include "base/buffer.h"
#include "log/entry.h"

#define RECENT_MAX (1u << 18)
#define RECENT_AGE_MS 60000
#define RECENT_STEP_MS 10000          /* That one entry adds to the age of all, at most. */
#define RECENT_AHEAD_MS RECENT_AGE_MS /* How far an id's time may be ahead of its entry's. */

struct recent;
struct recent_image;

struct recent_result {
    uint64_t index;    /* Where the command stands in the log. */
    uint64_t revision; /* First revision it took. */
    enum err outcome;  /* What applying it gave. */
};

MUST_USE enum err recent_create(struct recent **out_recent);
void recent_destroy(struct recent **recent);

/* The result of a command that was committed, until the table next changes; NULL where the id is
 * not in it. */
const struct recent_result *recent_find(const struct recent *recent, const struct command_id *id);

/* recent_find() will be asked for `id` soon: begin to fetch what it needs from memory. */
void recent_expect(const struct recent *recent, const struct command_id *id);

/* True where every command that stands behind entry `index` is in the table. */
bool recent_covers(const struct recent *recent, uint64_t index);

/* True where an id with this time may have been in the table once and been dropped. */
bool recent_may_have_dropped(const struct recent *recent, const struct command_id *id);

/* Record a committed command; `time_ms` is the header's. Drops what has become too old. */
MUST_USE enum err recent_add(struct recent *recent, const struct command_id *id, uint64_t time_ms,
    const struct recent_result *result);

uint32_t recent_count(const struct recent *recent);

/* The table as it is now, for images of the state; what changes in it later does not show. Nothing
 * is copied, the items are shared. May outlive the table. ERR_NO_MEMORY. */
MUST_USE enum err recent_image_create(const struct recent *recent, struct recent_image **out_image);
void recent_image_destroy(struct recent_image **image);

/* On any one thread: how many bytes it has (docs/internals/formats/recent.md), */
uint64_t recent_image_size(const struct recent_image *image);
/* and the next of them, appended to `out`; none appended means the end. ERR_TOO_BIG,
 * ERR_NO_MEMORY; nothing is appended then. */
MUST_USE enum err recent_image_next(struct recent_image *image, struct buffer *out);

/* Make the table what such bytes say. ERR_MALFORMED, ERR_VERSION, ERR_TOO_BIG, ERR_NO_MEMORY; it is
 * as before then. */
MUST_USE enum err recent_decode(struct recent *recent, struct bytes encoded);

#endif
