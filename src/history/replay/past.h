/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Point-in-time reads: any past state that the retained log can reproduce, and the changes between
 * states.
 *
 * A point in time always lies between two entries. Rejected entries changed nothing and are not
 * shown. An object whose data was purged or redacted is a stub until its next complete version.
 *
 * Owner    the caller's storage; the log outlives every call (past_log.h).
 * Thread   any that may call the archive's R functions; slow, so never the loop thread.
 * Limit    time grows with the number of changes to the requested objects, and with the number of
 *          entries that are not yet indexed (log_index.h).
 * Promise  a state is the one that every server had after the same entry.
 */
#ifndef HISTORY_REPLAY_PAST_H
#define HISTORY_REPLAY_PAST_H

#include "history/replay/past_log.h"
#include "history/replay/past_scope.h"
#include "state/origin.h"
#include "state/view.h"
#include "state/when.h"

/* Behind an entry. */
struct past_point {
    uint64_t index;    /* Of that entry. */
    uint64_t revision; /* Last one that was taken up to here. */
    uint64_t time_ms;  /* Greatest time of the entries up to here. */
};

/* One object's change. All of it lives until the call ends; take references to keep the objects. */
struct past_change {
    struct bytes key;                  /* Encoded. */
    uint64_t revision;                 /* Of this change. */
    uint64_t index;                    /* Of the entry, */
    const struct entry_header *header; /* who asked for it, when, and what it was caused by. */
    const struct origin *origin;       /* NULL: the entry does not say. */
    struct object *before;             /* NULL: it was created. */
    struct object *after;              /* NULL: it was deleted. */
};

typedef enum err (*past_change_fn)(void *data, const struct past_change *change);

struct past_walk {
    struct past_scope scope;
    uint64_t after;       /* Changes behind this revision; 0: from the oldest that is kept on. */
    uint64_t to;          /* Up to this one; 0: to the last. */
    bool is_newest_first; /* Otherwise the oldest is. */
    struct past_who who;  /* Whose. */
    past_change_fn on_change;
    void *data;
};

/* The oldest point in time that can be read. ERR_NOT_FOUND: the log is empty. */
MUST_USE enum err past_oldest(const struct past_log *log, struct past_point *out_point);

/* The moment that `when` means. ERR_GONE: it is older than what is kept; ERR_NOT_FOUND: no entry
 * has taken that revision yet. ERR_CORRUPT, ERR_IO. */
MUST_USE enum err past_find(
    const struct past_log *log, const struct when *when, struct past_point *out_point);

/* The state as of `when`, with a reference for the caller. It has all objects of `scope`, and may
 * have others: ask it for nothing else. Nothing is found by its index (state/index.h). `out_point`
 * is the moment. Errors as past_find(), and ERR_NO_MEMORY. */
MUST_USE enum err past_view(const struct past_log *log, const struct when *when,
    const struct past_scope *scope, struct view **out_view, struct past_point *out_point);

/* The same behind `point`, which past_find() gave. */
MUST_USE enum err past_state(const struct past_log *log, const struct past_point *point,
    const struct past_scope *scope, struct view **out_view);

/* Call `on_change` for each change that `walk` asks for, until it fails: that code is returned.
 * ERR_GONE where changes behind `after` are no longer kept. Errors as past_view(). */
MUST_USE enum err past_changes(const struct past_log *log, const struct past_walk *walk);

#endif
