/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the author of a mirrored change in audit records that arrived after it was recorded.
 *
 * An entry cannot be amended, so the records are later entries, grouped by the period in which
 * their events happened (docs/internals/formats/mirror.md).
 *
 * Owner    one per query; init/deinit. The log outlives it.
 * Thread   as past.h.
 * Limit    LATE_AUTHORS_CACHED periods in memory, each within the limit of mirror_audit.h.
 */
#ifndef HISTORY_MIRROR_LATE_AUTHORS_H
#define HISTORY_MIRROR_LATE_AUTHORS_H

#include "history/mirror/mirror_audit.h"
#include "history/replay/past.h"

#define LATE_AUTHORS_PERIOD_MS 300000
#define LATE_AUTHORS_CACHED 4
#define LATE_AUTHORS_ANNOTATION "source.mirror.reckon.dev"

struct late_authors {
    const struct past_log *log;
    uint64_t periods[LATE_AUTHORS_CACHED]; /* UINT64_MAX: not loaded. */
    struct mirror_audit records[LATE_AUTHORS_CACHED];
};

/* Whether `state`, which may be NULL, belongs to a mirror that has imported audit records. */
bool late_authors_exist(const struct view *state);

/* The key of the object whose versions hold the records of a period. */
void late_authors_key(uint64_t period, struct object_key_bytes *out_key);

/* The value of LATE_AUTHORS_ANNOTATION for the entry of a change; empty if memory runs out. */
struct bytes late_authors_annotation(
    const struct mirror_audit_change *change, uint64_t seen_ms, struct arena *arena);

/* Parse LATE_AUTHORS_ANNOTATION. Returns false if the entry lacks it, and so needs no lookup. */
bool late_authors_describe(
    const struct past_change *change, struct arena *arena, struct mirror_audit_change *out);

void late_authors_init(struct late_authors *authors, const struct past_log *log);
void late_authors_deinit(struct late_authors *authors);

/* Find the author of `change`. The strings are valid until the next call.
 * `authors` may be NULL. Errors as past_changes(). */
MUST_USE enum err late_authors_find(struct late_authors *authors, const struct past_change *change,
    struct arena *arena, struct mirror_audit_author *out_author);

#endif
