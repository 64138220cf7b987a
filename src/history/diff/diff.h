/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The field-level diff between two versions of an object.
 *
 * A field is named by a readable path: "spec.template.spec.containers[httpd].image". List elements
 * are identified by their keys from the schema tables; a list without keys is a single value. A
 * name or user-defined key that contains special characters is written as a JSON string in the
 * path, so no two fields of an object have the same path.
 *
 * Owner    fields and strings belong to the arena, values to the documents.
 * Thread   any: pure functions.
 * Limit    the arena's.
 */
#ifndef HISTORY_DIFF_DIFF_H
#define HISTORY_DIFF_DIFF_H

#include "base/buffer.h"
#include "schema/schema.h"
#include "schema/tree.h"

enum diff_flag {
    /* What only one of them has is taken apart to its single values; else it may be one field. */
    DIFF_LEAVES = 1,
    /* Values of Secrets as they are; else their sizes alone. */
    DIFF_SECRETS = 2,
    /* Also what says nothing by itself: name, uid, managers, what kubectl apply notes. */
    DIFF_NOTES = 4,
    /* Also the status: what became of an object, not what somebody wanted of it. */
    DIFF_STATUS = 8
};

struct diff_field {
    struct bytes path;
    const struct doc *before; /* NULL: it was not there. */
    const struct doc *after;  /* NULL: it is there no more. */
    bool is_hidden;           /* It is secret: the values are how many bytes it has. */
    bool is_order;            /* Only the order of a list: the values are its elements' names. */
};

/* A zeroed one has no fields. */
struct diff {
    struct diff_field *fields; /* In the order of the later document, then what is gone. */
    uint32_t count, capacity;
};

/* Add the fields that differ between two documents of `kind`, as object_doc_of() makes them; null
 * and NULL are objects without fields. Failures of memory stick in the tree. */
void diff_find(struct tree *tree, const struct schema_kind *kind, const struct doc *before,
    const struct doc *after, unsigned flags, struct diff *diff);

/* -- Shown ------------------------------------------------------------------------------------- */

enum diff_form {
    DIFF_LIST,     /* data.colour: blue → red; data.extra: + "1"; data.old: - */
    DIFF_SENTENCE, /* data.colour blue → red, data.extra "1" added, data.old removed */
    DIFF_VALUES    /* data.colour: red; data.extra: "1": of what came or went as a whole */
};

/* Append the fields, at most `count_max` of them and then how many more there are. Long values are
 * cut to what differs. Texts are the users': for terminals see base/shown_text.h.
 * ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err diff_write(
    const struct diff *diff, enum diff_form form, uint32_t count_max, struct buffer *out);

/* Append a value as it stands there: text without quotes where YAML would read it as the same. */
MUST_USE enum err diff_write_value(
    const struct diff_field *field, const struct doc *value, struct buffer *out);

/* An array with an object for each field: "path", "before", "after". With "secret" the values are
 * objects that have their "bytes", with "order" only that of a list has changed. */
struct doc diff_doc(struct tree *tree, const struct diff *diff);

/* The fields of such an array, which stays where it is; those that are none are left out. */
void diff_read(struct tree *tree, const struct doc *fields, struct diff *diff);

#endif
