/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internals of rollback_check().
 *
 * Owner    rollback_check.c; only the files rollback_check*.c include this.
 * Thread   as rollback_check().
 */
#ifndef HISTORY_ROLLBACK_CHECK_ROLLBACK_CHECK_IMPL_H
#define HISTORY_ROLLBACK_CHECK_ROLLBACK_CHECK_IMPL_H

#include "base/map.h"
#include "history/diff/diff.h"
#include "history/rollback/check/rollback_check.h"
#include "state/object_peek.h"

/* What is known about the object with one key. */
struct check_note {
    const struct rollback_scope *scope; /* The request names it. */
    uint32_t line;                      /* 1 + the place of its ROLLBACK_KEEPS line; 0: none. */
    uint32_t deletion;                  /* The same for the line that says it is deleted. */
    bool has_step, is_unmet, loses_data, has_warning;
    bool has_restore;  /* The plan sets fields of it back. */
    bool is_restored;  /* It is in scope, so pods must not keep another version of it. */
    bool has_restored; /* Of a namespace. */
    bool has_scope;    /* Of a namespace: the request names it, or an object in it. */
};

struct check {
    struct rollback *plan;
    const struct rollback_source *source;
    const struct rollback_options *options;
    const struct view *end;
    const struct rollback_scope *scope;
    rollback_may_read_fn may_read;
    struct arena arena, scratch; /* For the whole check, and for one object. */
    struct tree tree;            /* In `scratch`. It takes the error of any failure. */
    struct map notes;            /* struct check_note, by encoded key. */
    struct map releases;         /* The Helm releases whose records change, as a set. */
    struct check_note spare;     /* Stands in for a note that could not be added. */
};

/* One object in each state; NULL where it is missing or terminating. */
struct check_subject {
    const struct schema_kind *kind;
    struct object_key key;
    struct bytes encoded;
    const struct object *then, *after, *before, *end;
    bool is_named, is_excluded;
};

static inline bool check_is_same(const struct object *a, const struct object *b)
{
    return a != NULL && b != NULL && memcmp(object_uid(a), object_uid(b), OBJECT_UID_SIZE) == 0;
}

/* -- rollback_check_notes.c -------------------------------------------------------------------- */

void check_init_map(const struct check *check, struct map *map);

/* The note for a key. check_find() gives an empty one if there is none, and check_add() adds it. */
const struct check_note *check_find(const struct check *check, const struct object_key *key);
struct check_note *check_add(struct check *check, const struct object_key *key);

/* Decode into `scratch`. The result is null for NULL, and if the version cannot be read. */
struct doc check_open(
    struct check *check, const struct schema_kind *kind, const struct object *object);

/* Make the result partial because of this object, unless it already is. */
void check_report(struct check *check, const struct schema_kind *kind, const struct object_key *key,
    struct bytes why);

/* Add a line of its own, with copies of its key and reason. */
void check_add_line(struct check *check, struct rollback_consequence line);

/* -- rollback_check_allowed.c ------------------------------------------------------------------ */

/* Whether the object belongs to a controller, or describes the world outside the log. */
bool check_allows_kind(const struct check_subject *subject);

/* Whether an object in scope may differ from the target in any way. */
bool check_allows_object(struct check *check, const struct check_subject *subject);

/* Some of these differences are also required. Returns why the end state lacks one, or NULL. */
const char *check_find_revived(struct check *check, const struct check_subject *subject);

/* Whether a field may have the value `field->after` instead of `field->before`. */
bool check_allows_field(struct check *check, const struct check_subject *subject,
    const struct doc *end, const struct diff_field *field);

/* Add the paths of the fields that were changed by authors whose changes stay. */
void check_add_kept_fields(
    struct check *check, const struct check_subject *subject, struct diff *fields);

/* rollback_check_pods.c: compare what the containers of the end state have started with. */
void check_pods(struct check *check);

/* rollback_check_starts.c: compare that with what the containers of the target had started with. */
void check_starts(struct check *check);

#endif
