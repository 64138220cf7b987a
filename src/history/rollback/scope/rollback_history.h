/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the planner needs from the log between the target state and now: who wrote an object, and
 * the last version of a deleted one and who deleted it.
 *
 * The planner cannot read the log. A lookup that has no answer yet is recorded as pending. The
 * caller then has the log read, and plans again.
 *
 * Owner    the caller's storage; a zeroed struct is empty. It holds references to its objects.
 * Thread   one at a time. rollback_history_read() as history/replay/past.h.
 */
#ifndef HISTORY_ROLLBACK_SCOPE_ROLLBACK_HISTORY_H
#define HISTORY_ROLLBACK_SCOPE_ROLLBACK_HISTORY_H

#include "history/rollback/scope/rollback_deleted.h"
#include "history/rollback/scope/rollback_release.h"
#include "history/rollback/scope/rollback_writers.h"
#include "state/change.h"
#include "state/object_map.h"

/* The objects for which one kind of lookup was made, in the version that the planner had. */
struct rollback_lookups {
    struct object_map pending, answered;
};

struct rollback_history {
    struct rollback_deleted deleted; /* If it has a key, the first read only fills it. */
    /* The caller sets these to revert only one kubectl command, which ends at revision `until`. */
    struct bytes session;
    uint64_t until;
    struct rollback_release release; /* The same for a release. The first read only finds it. */
    struct rollback_lookups authors, versions, deleters, interleaved, removals, edits;
    struct rollback_writers writers; /* The answers for `authors`, `edits` and `deleters`. */
    struct change_list by_others; /* What other users changed during the session, in log order. */
    struct object_map last;
    struct object_map excluded;  /* The latest plan leaves these out (rollback_filter.h). */
    uint32_t excluded_count;     /* Those of the whole plan that the user may get. */
    struct object_map retired;   /* The latest plan leaves these deleted (rollback_retired.h). */
    struct object_map removed;   /* Versions that a rollback to the target state has deleted. */
    struct object_map predicted; /* The same for an entry that was only simulated. */
    struct object_map collected; /* All that such an entry deletes, also indirectly. */
    uint64_t target;             /* The revision of the target state, during a read. */
    /* Values from before the target are read back to the revision `earliest`. The read raises that
     * to what the log retains. */
    struct rollback_lookups earlier;
    uint64_t earliest;
    bool is_awaited; /* rollback_check() must run again after a read. */
};

void rollback_history_deinit(struct rollback_history *history);

/* Who has written an object since the target state. `object` is the current version, or that of the
 * target state if it is deleted. */
struct rollback_record *rollback_history_record(
    struct rollback_history *history, const struct object *object);

/* The same with its edits. */
const struct rollback_record *rollback_history_edits(
    struct rollback_history *history, const struct object *object);

/* The record of a ConfigMap or Secret of the target state, with `earlier`; NULL until it is read.
 */
const struct rollback_record *rollback_history_earlier(
    struct rollback_history *history, const struct object *then);

/* The name of the user or account that wrote it last; empty if none has, or `history` is NULL. */
struct bytes rollback_history_last_author(
    struct rollback_history *history, const struct object *object);

/* The last version of `then`, from just before its deletion began; NULL if unknown. */
const struct object *rollback_history_last(
    struct rollback_history *history, const struct object *then);

/* Who began that deletion; NULL if it was the cluster. This lookup keeps no version in memory. */
struct rollback_author *rollback_history_deleter(
    struct rollback_history *history, const struct object *then);

/* The last version of the object with this encoded key, if its latest deletion was part of a
 * rollback to the same target state. Otherwise NULL. */
const struct object *rollback_history_removed(struct rollback_history *history, struct bytes key);

/* From now on, answer as if such a rollback had deleted `object`. */
void rollback_history_assume_removed(struct rollback_history *history, const struct object *object);

/* From now on, answer as if `object` were the last version of a deleted object. */
void rollback_history_assume_last(struct rollback_history *history, const struct object *object);

/* From now on, give the answers about `before` also for `after`, a simulated next version. */
void rollback_history_assume_written(
    struct rollback_history *history, const struct object *before, const struct object *after);

/* The next change that another user made to `object` during the session or release; NULL if there
 * is none. `cursor` starts at 0. */
const struct change *rollback_history_next_other(
    struct rollback_history *history, const struct object *object, uint32_t *cursor);

bool rollback_history_is_pending(const struct rollback_history *history);

/* For a caller that has all changes, and no log: set `target`, and add them in log order. */
void rollback_history_add(struct rollback_history *history, const struct past_change *change);

/* Add what the pending lookups need from the revisions after `after`, up to `to`. Errors as
 * past_changes(). */
MUST_USE enum err rollback_history_read(
    struct rollback_history *history, const struct past_log *log, uint64_t after, uint64_t to);

/* Mark the pending lookups as answered. */
void rollback_history_finish(struct rollback_history *history);

#endif
