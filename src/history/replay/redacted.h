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
    uint64_t first, last; /* Entries that were looked through; 0: none. */
    struct map taken;     /* By index: struct taken. */
};

void redacted_deinit(struct redacted *redacted);

/* Whether `object` is one that lacks data. */
bool redacted_is(const struct object *object);

/* Whether it has none at all. */
bool redacted_is_bare(const struct object *object);

/* The same version without any, with a reference for the caller. */
struct object *redacted_make(const struct object *object);

/* As command_body_open_entry(); of an entry that was purged, what is left of its operations, which
 * is looked for in the log behind it. Errors as past_log_read(), and ERR_NO_MEMORY. */
MUST_USE enum err redacted_open(struct redacted *redacted, const struct past_log *log,
    const struct archive_entry *entry, uint32_t kind, struct command_body *out_body);

/* Make of what is left of an operation one that does what is known of it. `before` is its object;
 * NULL: there is none. */
void redacted_stand_in(struct operation *operation, const struct object *before);

/* Where `operation` edits what `before` lacks, have it give it a new revision and no more. */
bool redacted_spare(struct operation *operation, const struct object *before);

/* Append a body of kind 1 that does to `state` what is known of the operations that `reader`
 * begins, which are what is left of purged ones. */
MUST_USE enum err redacted_body(
    const struct state *state, struct command_reader *reader, struct buffer *out);

/* Append the operations that `reader` begins as a body of kind 1 where some of them edit what a
 * redacted object lacks: those only give it a new revision. ERR_NOT_FOUND: there are none. */
MUST_USE enum err redacted_soften(
    const struct state *state, struct command_reader *reader, struct buffer *out);

#endif
