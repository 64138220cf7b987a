/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses a history query as a user states it, and runs it. The API routes below /record/ and the
 * commands that read the log offline share this code.
 *
 * Owner    strings are borrowed.
 * Thread   parsing: any; running: as for point-in-time reads (history/replay/past.h).
 */
#ifndef HISTORY_QUERY_QUERY_QUESTION_H
#define HISTORY_QUERY_QUERY_QUESTION_H

#include "base/error.h"
#include "history/query/query.h"

enum query_verb {
    QUERY_HISTORY,
    QUERY_DIFF,
    QUERY_BLAME,
    QUERY_WHY,
    /* The queries from here on accept a start time that predates the retained log. */
    QUERY_BACKTEST,
    QUERY_INCIDENTS,
    QUERY_WHO_CAN,
    QUERY_IMAGES,
    QUERY_CHANGES,
    QUERY_READS,
    QUERY_AUDIT_MATCHES, /* Has no route: a mirror runs it for each batch of audit records. */
    QUERY_VERBS
};

/*
 * A history query as text. Each text is an API query parameter, named in
 * query_question_fields[]. An empty field is unset.
 */
struct query_question {
    enum query_verb verb;
    struct bytes type;      /* "cm", "deployments": any name that kubectl takes. */
    struct bytes name;      /* For a Namespace in history or diff: everything in it. */
    struct bytes namespace; /* Empty: all namespaces, if there is no name. */
    struct bytes from, to;  /* Points in time (state/when.h); `to` empty: now. */
    struct bytes user;
    struct bytes session;
    struct bytes limit;   /* For history and incidents: how many of the newest. */
    struct bytes all;     /* "true": QUERY_ALL. */
    struct bytes whole;   /* For history, "true": QUERY_WHOLE. */
    struct bytes hunks;   /* "true": QUERY_HUNKS. */
    struct bytes secrets; /* "true": QUERY_SECRETS. */
    struct bytes
        patch; /* "true": a diff has JSON patches; "plan": it is a plan for another cluster. */
    struct bytes workloads;    /* "true": incidents come with a list of all workloads. */
    struct bytes logs;         /* For incidents: the words of container logs. */
    struct bytes failing;      /* For incidents: since when the named object has been failing. */
    struct bytes permission;   /* For who-can: the RBAC verb. */
    struct bytes subresource;  /* For who-can. */
    struct bytes image;        /* For images: a name, a name and tag, or a digest. */
    struct bytes except;       /* For changes: the value of --not-by. */
    struct bytes page;         /* For history: "start", or "continue" of the previous page. */
    struct bytes grep;         /* For history: a text to search for. */
    struct bytes selector;     /* For history: a label selector. */
    struct bytes revision;     /* For history: only the entry that contains this revision. */
    struct bytes range;        /* For history, "true": the result names the revisions it covers. */
    struct bytes release;      /* For history and diff: only the changes of this release. */
    struct bytes group;        /* For history, "releases": one item for each release. */
    struct bytes releases;     /* For history and diff, "true": name the release of each change. */
    struct bytes released_by;  /* For changes: the value of --not-released-by. */
    const struct doc *objects; /* For a backtest or audit matches: the request's items. */
};

struct query_question_field {
    const char *name;
    size_t offset; /* Offset of the member that holds the parameter. */
};

/* Terminated by an element without a name. */
extern const struct query_question_field query_question_fields[];

/* The text of a field, to be read or set. */
struct bytes *query_question_text(
    struct query_question *question, const struct query_question_field *field);

/* Convert between a verb and its name, such as "blame". An unknown name gives QUERY_VERBS. */
const char *query_verb_name(enum query_verb verb);
enum query_verb query_verb_find(struct bytes word);

/* The resolved subject of a query. */
struct query_subject {
    const struct schema_kind *kind; /* NULL: objects of all kinds. */
    struct bytes namespace;
    struct bytes name; /* Empty: all objects. */
    struct object_key_bytes key;
    struct object_key_range range;
    struct past_scope scope; /* Points into the subject. */
};

/* Resolve the type, name and namespace to a scope. ERR_INVALID comes with a message. */
MUST_USE enum err query_question_resolve(const struct query_question *question,
    const struct view *types, struct query_subject *out_subject, struct error *error);

/*
 * If `answer` has no items because its subject never existed, say so in its member "unknown". Users
 * who may not read the subject are not told. Errors as past_changes().
 */
MUST_USE enum err query_question_check_subject(const struct history_query *history_query,
    enum query_verb verb, const struct query_subject *subject, struct arena *arena,
    struct doc *answer);

struct query_history;

/*
 * Run a history query. `history` has the scope, range and limit, and gets the rest from `question`.
 * ERR_INVALID comes with a message; other errors as query_history_run().
 */
MUST_USE enum err query_question_run_history(const struct query_question *question,
    const struct history_query *history_query, struct query_history *history, struct arena *arena,
    struct doc *out_result, struct error *error);

/*
 * Run the query. `history_query` holds the flags that the user is allowed in addition to the
 * requested ones. `now_ms` is the wall time. Errors as the individual queries, with a message.
 */
MUST_USE enum err query_question_run(const struct query_question *question,
    const struct history_query *history_query, uint64_t now_ms, struct arena *arena,
    struct doc *out_result, struct error *error);

#endif
