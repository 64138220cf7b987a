/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The document tree: what JSON, YAML and MessagePack say, in one form.
 *
 * A `struct doc` is a small value that is passed and copied freely; what it points to lies in an
 * arena (or wherever its maker said) and is shared by its copies. Trees come whole from a decoder
 * (doc_json.h, doc_yaml.h, doc_msgpack.h) and count as immutable then, or are built with
 * doc_object_set() and doc_array_append() before anybody else sees them.
 *
 * Integers are exact: what int64_t holds is DOC_INT, what only uint64_t holds is DOC_UINT, and
 * neither ever becomes a float. Floats are finite. Members of an object keep the order in which
 * they came; their canonical order is that of the keys' bytes. No key occurs twice.
 *
 * Owner    the arena; a tree ends with it. Texts given to doc_string() and keys given to
 *          doc_object_set() are not copied and must live as long.
 * Limit    DOC_DEPTH_MAX containers in one another, DOC_COUNT_MAX elements of an array,
 *          DOC_MEMBERS_MAX members of an object (a new one moves the places of those behind it:
 *          what comes in the worst order must not take seconds), DOC_SIZE_MAX bytes to decode; in
 *          total what the arena allows.
 */
#ifndef BASE_DOC_H
#define BASE_DOC_H

#include "base/arena.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/err.h"
#include "base/inline.h"

#define DOC_DEPTH_MAX 128
#define DOC_COUNT_MAX (1u << 22)
#define DOC_MEMBERS_MAX (1u << 16)
#define DOC_SIZE_MAX (64u << 20)

enum doc_type {
    DOC_NULL,
    DOC_BOOL,
    DOC_INT,
    DOC_UINT, /* Only above INT64_MAX. */
    DOC_FLOAT,
    DOC_STRING, /* UTF-8; may hold U+0000. */
    DOC_BINARY, /* JSON and YAML know no such thing and get its base64 text (RFC 4648). */
    DOC_ARRAY,
    DOC_OBJECT
};

struct doc_member;

struct doc {
    uint8_t type;          /* enum doc_type. */
    uint8_t capacity_log2; /* Private: room for elements; 0 where there is room for count. */
    uint32_t count;        /* Bytes of a text or binary, elements, members. */
    union {
        bool boolean;
        int64_t integer;            /* DOC_INT. */
        uint64_t natural;           /* DOC_UINT. */
        double number;              /* DOC_FLOAT. */
        const uint8_t *text;        /* DOC_STRING and DOC_BINARY; not terminated. */
        struct doc *elements;       /* DOC_ARRAY. */
        struct doc_member *members; /* DOC_OBJECT; in their order of arrival. */
    };
};

struct doc_member {
    const uint8_t *key; /* UTF-8, not terminated. */
    uint32_t key_size;  /* In bytes. */
    uint32_t mark;      /* Private to decoders. */
    struct doc value;
};

/* -- Values ------------------------------------------------------------------------------------ */

INLINE struct doc doc_null(void);
INLINE struct doc doc_bool(bool value);
INLINE struct doc doc_int(int64_t value);
struct doc doc_uint(uint64_t value);

/* `value` is finite. */
struct doc doc_float(double value);

/* `text` is UTF-8 and stays where it is; at most UINT32_MAX bytes. */
INLINE struct doc doc_string(struct bytes text);

/* The same for a C string. */
INLINE struct doc doc_text(const char *text);

/* `bytes` stay where they are; at most UINT32_MAX bytes. */
struct doc doc_binary(struct bytes bytes);

/* Empty containers. */
INLINE struct doc doc_array(void);
INLINE struct doc doc_object(void);

/* -- Reading ----------------------------------------------------------------------------------- */

/* The bytes of a string or binary. */
INLINE struct bytes doc_bytes(const struct doc *doc);
INLINE struct bytes doc_key(const struct doc_member *member);

/* The member of that name; NULL where there is none or `doc` is no object or NULL. */
const struct doc *doc_get(const struct doc *doc, struct bytes key);

/* The same along a path of keys and array places with dots between, such as
 * "spec.containers.0.image": for keys without dots. */
const struct doc *doc_lookup(const struct doc *doc, const char *path);

/* The same values in both, whatever the order of members. 1 and 1.0 differ. NULL equals NULL only.
 */
bool doc_is_equal(const struct doc *a, const struct doc *b);

/* -- Building ---------------------------------------------------------------------------------- */

/* Set the member `key` of the object `doc`, in its place where it exists, else as the last.
 * Pointers into the members from before are no longer valid.
 * ERR_TOO_BIG, ERR_NO_MEMORY: nothing has changed. */
MUST_USE enum err doc_object_set(
    struct doc *doc, struct arena *arena, struct bytes key, struct doc value);

/* Take the member `key` out; true where there was one. */
bool doc_object_remove(struct doc *doc, struct bytes key);

/* Add `value` to the array `doc`. Errors and pointers as above. */
MUST_USE enum err doc_array_append(struct doc *doc, struct arena *arena, struct doc value);

/* A copy of all that `doc` holds, in `arena`. ERR_TOO_DEEP, ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err doc_copy(const struct doc *doc, struct arena *arena, struct doc *out_copy);

/* -- For decoders and encoders ----------------------------------------------------------------- */

/* Objects with more members carry the canonical order of these behind them. Smaller ones, which
 * include the structures of Kubernetes, are faster to scan than to keep sorted. */
#define DOC_SMALL_MAX 32

/* Places of the members in canonical order, one for each; NULL where the object is small. */
const uint32_t *doc_object_order(const struct doc *doc);

/* Write the places of the members to `out_order`, sorted by key, equal keys by place. */
void doc_members_sort(const struct doc_member *members, uint32_t count, uint32_t *out_order);

/* An empty object with room for `count` members. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err doc_object_reserve(struct arena *arena, uint32_t count, struct doc *out_object);

/* An object of `count` members that the caller writes, and then passes to doc_object_finish().
 * Errors of both as below. */
MUST_USE enum err doc_object_alloc(struct arena *arena, uint32_t count, struct doc *out_object);
MUST_USE enum err doc_object_finish(struct doc *object, uint32_t *out_duplicate);

/* Make an object of `count` members, which are copied. On ERR_DUPLICATE `out_duplicate` is the
 * place of the later one of two equal keys. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err doc_object_make(struct arena *arena, const struct doc_member *members,
    uint32_t count, struct doc *out_object, uint32_t *out_duplicate);

#ifdef INLINE_DEFINITIONS
INLINE struct doc doc_null(void)
{
    return (struct doc){.type = DOC_NULL};
}

INLINE struct doc doc_bool(bool value)
{
    return (struct doc){.type = DOC_BOOL, .boolean = value};
}

INLINE struct doc doc_int(int64_t value)
{
    return (struct doc){.type = DOC_INT, .integer = value};
}

INLINE struct doc doc_string(struct bytes text)
{
    CHECK(text.size <= UINT32_MAX);
    return (struct doc){.type = DOC_STRING, .count = (uint32_t)text.size, .text = text.base};
}

INLINE struct doc doc_text(const char *text)
{
    return doc_string(bytes_of_string(text));
}

INLINE struct doc doc_array(void)
{
    return (struct doc){.type = DOC_ARRAY};
}

INLINE struct doc doc_object(void)
{
    return (struct doc){.type = DOC_OBJECT};
}

INLINE struct bytes doc_bytes(const struct doc *doc)
{
    CHECK(doc->type == DOC_STRING || doc->type == DOC_BINARY);
    return bytes_of(doc->text, doc->count);
}

INLINE struct bytes doc_key(const struct doc_member *member)
{
    return bytes_of(member->key, member->key_size);
}
#endif

#endif
