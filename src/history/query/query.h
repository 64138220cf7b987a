/* SPDX-License-Identifier: Apache-2.0 */
/*
 * History queries (history, diff, blame, why): what happened to objects, who set which field, and
 * why.
 *
 * Results are documents, and are the same on a server and offline. The author of a change is given
 * as "who", an object with "revision", "entry", "time", "user", "with" (the command or program)
 * and, if present, "session", "reason", "because" (the entry and revision that caused a
 * controller's decision) and "reactor" (the controller).
 *
 * Owner    results belong to the arena they are allocated in.
 * Thread   as for point-in-time reads (history/replay/past.h).
 */
#ifndef HISTORY_QUERY_QUERY_H
#define HISTORY_QUERY_QUERY_H

#include "history/diff/diff.h"
#include "history/replay/past.h"

enum query_flag {
    QUERY_SECRETS = 1, /* Values of Secrets as they are. */
    QUERY_ACTORS = 2,  /* Addresses and credentials of who did something. */
    QUERY_ALL = 4      /* Also what machines reported and made by themselves. */
};

/* Where answers come from, and what the asker may have. */
struct history_query {
    const struct past_log *log;
    unsigned flags;
    /* The document of an object with its secrets open; NULL: as it is stored. */
    enum err (*open)(void *data, const struct schema_kind *kind, const struct object *object,
        struct arena *arena, struct doc *out_doc);
    /* Whether the asker may know of this change; NULL: of all. */
    bool (*is_allowed)(void *data, const struct past_change *change);
    void *data;
};

/* -- Parts of answers -------------------------------------------------------------------------- */

/* Who made a change. */
struct doc query_who(
    const struct history_query *history_query, struct tree *tree, const struct past_change *change);

/* "resource", "namespace", "name", and "type": as kubectl names it, "deployment". */
struct doc query_object(struct tree *tree, struct bytes key);

/* What differs between two versions of an object; NULL is none. `flags` are those of diff.h.
 * ERR_CORRUPT and those of open(); other failures stick in the tree. */
MUST_USE enum err query_compare(const struct history_query *history_query, struct tree *tree,
    const struct object *before, const struct object *after, unsigned flags, struct diff *out_diff);

/* The JSON patch with which a client makes `after` of `before`. ERR_FORBIDDEN: it would have values
 * of a Secret, without QUERY_SECRETS. Errors as above. */
MUST_USE enum err query_patch(const struct history_query *history_query, struct tree *tree,
    const struct object *before, const struct object *after, struct doc *out_patch);

/* An object as it is, to be changed. Errors as query_patch(). */
MUST_USE enum err query_document(const struct history_query *history_query, struct tree *tree,
    const struct object *object, struct doc *out_doc);

/* Whether the change is one to tell of: of an object of the API that the asker may know of, and
 * without QUERY_ALL no event, lease or endpoint, which machines write all the time. */
bool query_is_shown(const struct history_query *history_query, const struct past_change *change);

/* What a change did: "object", "change" ("created", "changed", "deleted"), "fields" and "who"; null
 * where only a status changed, without QUERY_ALL. The arena is emptied, and for work alone.
 * Errors as query_compare(). */
MUST_USE enum err query_describe(const struct history_query *history_query, struct tree *tree,
    struct arena *scratch, const struct past_change *change, struct doc *out_told);

#endif
