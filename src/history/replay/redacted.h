/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What remains of purged entry bodies: later entries record which objects their operations
 * affected.
 *
 * An object that got its data from such an operation appears as a stub without the data, annotated
 * reckon.dev/redacted, until its next complete version.
 *
 * Owner    the caller's storage; deinit accepts a zeroed struct.
 * Thread   one at a time, any that may call the archive's R functions.
 */
#ifndef HISTORY_REPLAY_REDACTED_H
#define HISTORY_REPLAY_REDACTED_H

#include "base/map.h"
#include "history/replay/command_body.h"
#include "history/replay/past_log.h"
#include "state/state.h"

struct redacted {
    uint64_t first, last; /* The range of entries that was searched; 0: none. */
    struct map taken;     /* By index: struct taken. */
};

void redacted_deinit(struct redacted *redacted);

/* Whether `object` lacks data because of a purge. */
bool redacted_is(const struct object *object);

/* Whether it has no data at all. */
bool redacted_is_bare(const struct object *object);

/* A stub of the same version without any data, with a reference for the caller. */
struct object *redacted_make(const struct object *object);

/*
 * As command_body_open_entry(). For a purged entry, opens what remains of its operations, which is
 * searched for later in the log. Errors as past_log_read(), and ERR_NO_MEMORY.
 */
MUST_USE enum err redacted_open(struct redacted *redacted, const struct past_log *log,
    const struct archive_entry *entry, uint32_t kind, struct command_body *out_body);

/*
 * Turn the remains of a purged operation into an operation with the known part of its effect.
 * `before` is its object; NULL: there is none.
 */
void redacted_stand_in(struct operation *operation, const struct object *before);

/* If `operation` edits data that `before` lacks, reduce it to assigning a new revision. */
bool redacted_spare(struct operation *operation, const struct object *before);

/*
 * Append a body of kind 1 that applies to `state` the known effects of the purged operations in
 * `reader`.
 */
MUST_USE enum err redacted_body(
    const struct state *state, struct command_reader *reader, struct buffer *out);

/*
 * If some operations in `reader` edit data that a redacted object lacks, append all operations as a
 * body of kind 1, with those reduced to assigning a new revision. ERR_NOT_FOUND: there are none.
 */
MUST_USE enum err redacted_soften(
    const struct state *state, struct command_reader *reader, struct buffer *out);

#endif
