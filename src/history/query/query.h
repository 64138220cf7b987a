/* SPDX-License-Identifier: Apache-2.0 */
/*
 * History queries (history, diff, blame, why): what happened to objects, who set which field, and
 * why.
 *
 * Results are documents, and are the same on a server and offline. The author of a change is given
 * as "who", an object with "revision", "entry", "time", "user", "with" (the command or program)
 * and, if present, "session", "reason", "pruned" (fields that a schema dropped), "because" (the
 * entry and revision that caused a controller's decision) and "reactor" (the controller).
 *
 * Owner    results belong to the arena they are allocated in.
 * Thread   as for point-in-time reads (history/replay/past.h).
 */
#ifndef HISTORY_QUERY_QUERY_H
#define HISTORY_QUERY_QUERY_H

#include "history/diff/diff.h"
#include "history/replay/past.h"
#include "writer/secret.h"

enum query_flag {
    QUERY_SECRETS = 1,          /* Show Secret values. */
    QUERY_ACTORS = 2,           /* Show the addresses and credentials of authors. */
    QUERY_ALL = 4,              /* Include what nodes and controllers reported or created. */
    QUERY_WHOLE = 8,            /* Include the fields of created and deleted objects. */
    QUERY_HUNKS = 16,           /* Add hunks to fields (history/diff/field_hunks.h). */
    QUERY_SECRET_METADATA = 32, /* The user may not read Secrets: hide their annotations too. */
    QUERY_UNWRITABLE = 64,  /* The server has no quorum or a full disk, so access records wait. */
    QUERY_BRIEF = 128,      /* Summarize long values (diff_brief_doc()). */
    QUERY_UNCONFIRMED = 256 /* The cluster may have changes that `types` and the log lack. */
};

/* The data source of a query, and what the user is allowed to see. */
struct history_query {
    const struct past_log *log;
    /* A view with current and deleted CRDs; NULL: built-in kinds only. */
    const struct view *types;
    bool has_state; /* `types` is the whole current state. */
    unsigned flags;
    /* Set for a mirror with imported audit records; else NULL. */
    struct late_authors *late_authors;
    /* Set if authors are to name their release (query_releases.h); else NULL. */
    struct query_releases *releases;
    /* Told what the result lacks (history/coverage/coverage.h); NULL: nobody is. */
    struct coverage *coverage;
    /* Gets the oldest revision if a question fails because it is older; may be NULL. */
    uint64_t *oldest_revision;
    /* For the walks over the period, if it leaves the lineage of the log (query_spans.h). */
    const struct past_span *since;
    const struct query_spans *spans;
    /* Decode an object with its secrets decrypted; NULL: objects are used as stored. */
    enum err (*open)(void *data, const struct schema_kind *kind, const struct object *object,
        struct arena *arena, struct doc *out_doc);
    struct secret_decrypter decrypter; /* For the parameters of policies; may be zeroed. */
    struct secret_keys keys;           /* For the arguments of sessions; may be zeroed. */
    /* Decrypt `doc`, a document of `object`, as far as there are keys; may be NULL. */
    void (*decrypt)(void *data, const struct object *object, struct arena *arena, struct doc *doc);
    /* Whether the user may see this change; NULL: the user may see all. */
    bool (*is_allowed)(void *data, const struct past_change *change);
    /* Whether the query has used up its time; NULL: it has no limit. */
    bool (*is_overdue)(void *data);
    void *data;
};

/* If this is true, a query that can return a part of its answer does so, and states the rest as
 * missing. Each does some work before it asks, so that a client can go on from there. */
static inline bool query_is_overdue(const struct history_query *history_query)
{
    return history_query->is_overdue != NULL && history_query->is_overdue(history_query->data);
}

/* Read `types` from the log, for a query without a server. Errors as past_view(). */
MUST_USE enum err query_read_types(const struct past_log *log, struct view **out_types);

/* -- Parts of results -------------------------------------------------------------------------- */

/* Build the "who" object that describes the author of a change. */
struct doc query_author(
    const struct history_query *history_query, struct tree *tree, const struct past_change *change);

/* The "who" of a change that is not known, but was made up to `revision` and `time_ms`. */
struct doc query_unknown_author(struct tree *tree, uint64_t revision, uint64_t time_ms);

/* Describe a key as "group", "resource", "namespace", "name" and "type", which is kubectl's name
 * for the kind, such as "deployment". */
struct doc query_object(
    const struct history_query *history_query, struct tree *tree, struct bytes key);

/*
 * Diff two versions of an object; either may be NULL. `flags` are those of diff.h. Returns
 * ERR_CORRUPT and the errors of open(); other failures are recorded in the tree.
 */
MUST_USE enum err query_compare(const struct history_query *history_query, struct tree *tree,
    const struct object *before, const struct object *after, unsigned flags, struct diff *out_diff);

/* Whether the server has only encrypted the object with another key. A reader without the keys
 * cannot tell that from the two versions. */
bool query_is_reencryption(const struct history_query *query, const struct past_change *change);

/*
 * The JSON patch with which a client turns `before` into `after`. ERR_FORBIDDEN: it would contain
 * Secret values, and QUERY_SECRETS is not set. Other errors as query_compare().
 */
MUST_USE enum err query_patch(const struct history_query *history_query, struct tree *tree,
    const struct object *before, const struct object *after, struct doc *out_patch);

/* The object as a document that the caller may modify. Errors as query_patch(). */
MUST_USE enum err query_document(const struct history_query *history_query, struct tree *tree,
    const struct object *object, struct doc *out_doc);

/*
 * Whether to show the change. It must affect an API object that the user may see. Without
 * QUERY_ALL, Events, Leases and endpoints are hidden, because they are written all the time.
 */
bool query_is_visible(const struct history_query *history_query, const struct past_change *change);

/*
 * Describe a change: "object", "change" ("created", "changed", "deleted", or "removed" as in
 * query_deletion.h), "fields" and "who".
 * Without QUERY_ALL the result is null if only the status changed, or if a controller changed only
 * annotations or finalizers. `scratch` is reset and holds only temporary data. Errors as
 * query_compare().
 */
MUST_USE enum err query_describe(const struct history_query *history_query, struct tree *tree,
    struct arena *scratch, const struct past_change *change, struct doc *out_item);

/* Decrypt `doc`, a document of `object`, if that is an encrypted custom resource. */
void query_decrypt(const struct history_query *history_query, const struct schema_kind *kind,
    const struct object *object, struct arena *arena, struct doc *doc);

#endif
