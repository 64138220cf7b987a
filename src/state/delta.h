/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A small change of an object's packed body, applied without unpacking it.
 *
 * A delta is a MessagePack map that follows the body's maps and arrays down to what changes
 * (docs/internals/formats/body.md has the grammar). It is like a JSON merge patch (RFC 7386), but
 * says explicitly what is removed, can set nil, and reaches into arrays.
 *
 * Thread   any: pure functions.
 * Limit    DELTA_EDITS_MAX edits open at once, DELTA_DEPTH_MAX levels; OBJECT_BODY_MAX bytes of
 *          result. The work is at most proportional to the body and, per level, to the delta.
 * Promise  the same body and delta give the same bytes everywhere: what is not edited is copied as
 *          it stands, in its order; new keys follow behind, in the delta's order.
 */
#ifndef STATE_DELTA_H
#define STATE_DELTA_H

#include "base/arena.h"
#include "base/buffer.h"
#include "base/bytes.h"
#include "base/err.h"

#define DELTA_DEPTH_MAX 32
#define DELTA_EDITS_MAX 65536
/* Smaller lists are compared index by index, and smaller strings are set. */
#define DELTA_SEQUENCE_SIZE_MIN 1024

/* The first value of an edit. */
enum edit_code { EDIT_REMOVE, EDIT_SET, EDIT_MAP, EDIT_ARRAY, EDIT_ADD, EDIT_TEXT };

/* Append to `out`, which is empty, what `body` becomes. ERR_MALFORMED where the delta or the body
 * is none, ERR_CONFLICT where the delta edits what the body does not have, ERR_TOO_DEEP,
 * ERR_TOO_BIG by a limit or by that of `out`. After an error `out` holds nothing of use. */
MUST_USE enum err delta_apply(struct bytes body, struct bytes delta, struct buffer *out);

/* Whether `delta` has an EDIT_TEXT (sequence/text_edit.h), as far as it is well-formed. */
bool delta_edits_text(struct bytes delta);

/* Append to `out_delta` what makes `after` of `before`, two bodies: the members of maps may
 * then stand in another order. Where that is no shorter than `after` itself, a put says it better.
 * The delta of equal bodies is empty, a map without keys. It uses only the edits of the cluster
 * level `level`. ERR_MALFORMED where one is no map; ERR_TOO_DEEP, ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err delta_make(struct bytes before, struct bytes after, unsigned level,
    struct arena *arena, struct buffer *out_delta);

/* Which edits a delta may use. */
struct delta_format {
    unsigned level; /* The cluster's. */
    /* Only for one object of an entry, because a redaction replaces the edit by the whole object.
     */
    bool edits_text;
};

/* The same into an empty buffer, for bodies that are known to be well-formed. The delta is usable
 * if it has less than half the size of `after`, and applying it was seen to give `after`, within
 * the buffer's limit. */
MUST_USE enum err delta_make_checked(struct bytes before, struct bytes after,
    struct delta_format format, struct arena *arena, struct buffer *out_delta, bool *out_is_usable);

#endif
