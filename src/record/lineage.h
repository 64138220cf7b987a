/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the log says of objects: what happened to them, who set what, and why.
 *
 * The answers are documents, the same wherever they are made: on a server or offline. Who did
 * something stands in them as "who", an object with "revision", "entry", "time", "user", "with"
 * (the command or program), and where there are some "session", "reason", "because" (the entry and
 * revision that a reactor's decision follows) and "reactor".
 *
 * Owner    answers belong to the arena they are made in.
 * Thread   that of the recall (record/recall.h).
 */
#ifndef RECORD_LINEAGE_H
#define RECORD_LINEAGE_H

#include "record/contrast.h"
#include "record/recall.h"

enum lineage_flag {
    LINEAGE_SECRETS = 1, /* Values of Secrets as they are. */
    LINEAGE_ACTORS = 2,  /* Addresses and credentials of who did something. */
    LINEAGE_ALL = 4      /* Also what machines reported and made by themselves. */
};

/* Where answers come from, and what the asker may have. */
struct lineage {
    const struct recall_log *log;
    unsigned flags;
    /* The document of an object with its secrets open; NULL: as it is stored. */
    enum err (*open)(void *data, const struct schema_kind *kind, const struct object *object,
        struct arena *arena, struct doc *out_doc);
    /* Whether the asker may know of this change; NULL: of all. */
    bool (*is_allowed)(void *data, const struct recall_change *change);
    void *data;
};

/* -- Parts of answers -------------------------------------------------------------------------- */

/* Who made a change. */
struct doc lineage_who(
    const struct lineage *lineage, struct tree *tree, const struct recall_change *change);

/* "resource", "namespace", "name", and "type": as kubectl names it, "deployment". */
struct doc lineage_object(struct tree *tree, struct bytes key);

/* What differs between two versions of an object; NULL is none. `flags` are those of contrast.h.
 * ERR_CORRUPT and those of open(); other failures stick in the tree. */
MUST_USE enum err lineage_compare(const struct lineage *lineage, struct tree *tree,
    const struct object *before, const struct object *after, unsigned flags,
    struct contrast *out_contrast);

/* The JSON patch with which a client makes `after` of `before`. ERR_FORBIDDEN: it would have values
 * of a Secret, without LINEAGE_SECRETS. Errors as above. */
MUST_USE enum err lineage_patch(const struct lineage *lineage, struct tree *tree,
    const struct object *before, const struct object *after, struct doc *out_patch);

/* An object as it is, to be changed. Errors as lineage_patch(). */
MUST_USE enum err lineage_document(const struct lineage *lineage, struct tree *tree,
    const struct object *object, struct doc *out_doc);

/* Whether the change is one to tell of: of an object of the API that the asker may know of, and
 * without LINEAGE_ALL no event, lease or endpoint, which machines write all the time. */
bool lineage_is_told(const struct lineage *lineage, const struct recall_change *change);

/* What a change did: "object", "change" ("created", "changed", "deleted"), "fields" and "who"; null
 * where only a status changed, without LINEAGE_ALL. The arena is emptied, and for work alone.
 * Errors as lineage_compare(). */
MUST_USE enum err lineage_tell(const struct lineage *lineage, struct tree *tree,
    struct arena *scratch, const struct recall_change *change, struct doc *out_told);

#endif
