/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The course back: what has to happen so that objects are again as they were.
 *
 *   view then, view now, scope, options ──▶ steps ──▶ the writer (writer/writing.h) ──▶ one entry
 *
 * A step names an object, says what becomes of it, and has the document that it shall be. What
 * reactors make of others, they make again: only what nobody looks after is looked at here. What
 * the server decides of an object stays as it is now: its uid, status, finalizers, addresses.
 *
 * Owner    the caller's storage; documents and steps belong to the arena, keys and objects to the
 *          views.
 * Thread   any: pure functions of their input.
 * Limit    ROLLBACK_STEPS_MAX steps.
 */
#ifndef HISTORY_ROLLBACK_ROLLBACK_H
#define HISTORY_ROLLBACK_ROLLBACK_H

#include "schema/tree.h"
#include "state/object_key.h"
#include "state/view.h"

#define ROLLBACK_STEPS_MAX 65536u

/* What is looked at; a zeroed scope is everything. */
struct rollback_scope {
    const struct schema_kind *kind; /* Of one object; a Namespace stands for all that is in it. */
    struct bytes namespace;
    struct bytes name;
    const struct rollback_scope *also; /* Another object; NULL: there is none. */
};

struct rollback_options {
    bool keeps_new; /* What was made since stays. */
    bool replaces;  /* What cannot be changed is deleted; a second course makes it anew. */
    bool restarts;  /* Pods that would not see a change are made anew by who looks after them. */
    bool only_gone; /* Nothing but what is gone is made again. */
};

/* Where the documents come from. */
struct rollback_source {
    const struct view *then;
    /* With it, only what changed from `then` to `after` is taken back, and only where nobody has
     * changed it since; NULL: everything is as it was then. */
    const struct view *after;
    const struct view *now;
    struct arena *arena;
    struct bytes now_text; /* RFC 3339. */
    /* The document of an object of one of the views, with its secrets open; NULL: as it is stored.
     */
    enum err (*open)(void *data, const struct schema_kind *kind, const struct object *object,
        struct arena *arena, struct doc *out_doc);
    void *data;
};

enum rollback_verb {
    ROLLBACK_RESTORE,  /* It is there, and becomes what it was. */
    ROLLBACK_UNDELETE, /* It is gone, and is made again; or it would go after its owner, and stays.
                        */
    ROLLBACK_DELETE,   /* It was made since. */
    ROLLBACK_REPLACE,  /* It is deleted, to be made again. */
    ROLLBACK_RESTART,  /* Its pods are made anew. */
    ROLLBACK_REFUSE    /* It cannot be as it was: nothing happens to any object. */
};

struct rollback_step {
    enum rollback_verb verb;
    const struct schema_kind *kind;
    struct object_key key;
    const struct object *then; /* NULL: there was none. */
    const struct object *now;  /* NULL: there is none. */
    struct doc old;            /* Of `now`; null. */
    struct doc wanted;         /* What it becomes; null where it goes or is refused. */
    struct doc managers;       /* An array: who is to manage what. */
    bool keeps_uid;            /* Of one that is made again. */
    bool keeps_status;         /* The same. */
    struct bytes why;          /* It is refused, or what people should know. May be empty. */
    struct doc readers;        /* Names of pods that keep what they began with; or null. */
};

struct rollback {
    struct tree tree;
    struct rollback_step *steps; /* In the order in which they are to be written. */
    uint32_t count, capacity;
    uint32_t refused; /* Steps that are ROLLBACK_REFUSE. */
};

/* Find the course. ERR_NOT_FOUND: neither view has one of the objects. ERR_TOO_MANY, ERR_TOO_BIG,
 * ERR_NO_MEMORY, ERR_CORRUPT; errors of open(). */
MUST_USE enum err rollback_plan(struct rollback *rollback, const struct rollback_source *source,
    const struct rollback_scope *scope, const struct rollback_options *options);

/* A name that says what the course does: "4710-9f3c01ab". The first number is `revision`; as long
 * as the second part is the same, so is what happens, whatever has changed besides. ERR_NO_MEMORY,
 * ERR_TOO_BIG. */
MUST_USE enum err rollback_plan_id(
    struct rollback *rollback, uint64_t revision, struct bytes *out_name);

/* "restore", "undelete", as people read it. */
const char *rollback_verb_name(enum rollback_verb verb);

/* What `object` says that a course brings back: without its status and what the server decides. */
struct doc rollback_restorable_fields(
    struct tree *tree, const struct schema_kind *kind, const struct doc *object);

#endif
