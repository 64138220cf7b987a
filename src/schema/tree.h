/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Building of documents without a check after each step: the first failure sticks, and what is
 * built after it is of no use. Some functions are inline so that literal keys have constant sizes.
 *
 * Owner    the caller's storage; what is built belongs to the arena.
 * Limit    the arena's.
 */
#ifndef SCHEMA_TREE_H
#define SCHEMA_TREE_H

#include "base/doc.h"
#include "base/inline.h"

struct tree {
    struct arena *arena;
    enum err err; /* The first failure; ERR_OK while there is none. */
};

void tree_init(struct tree *tree, struct arena *arena);

/* As doc_object_set() and doc_array_append(); nothing happens after a failure. `key` stays where
 * it is. */
void tree_set_bytes(struct tree *tree, struct doc *object, struct bytes key, struct doc value);
INLINE void tree_set(struct tree *tree, struct doc *object, const char *key, struct doc value);
void tree_append(struct tree *tree, struct doc *array, struct doc value);

/* Have the object in the member `key` get the members of the object `from`, which may stand beside
 * it or be NULL, that it does not have. Where there are any and it is missing it is made. If `from`
 * is neither a map nor null, the tree fails with ERR_MALFORMED. */
void tree_fill(struct tree *tree, struct doc *object, const char *key, const struct doc *from);

/* Set a text; nothing where it is empty. */
void tree_set_some(struct tree *tree, struct doc *object, const char *key, struct bytes text);

/* A string made like printf does; null after a failure. */
__attribute__((format(printf, 2, 3))) struct doc tree_format(
    struct tree *tree, const char *format, ...);

/* A string with a copy of `text`; null after a failure. */
struct doc tree_copy_text(struct tree *tree, struct bytes text);

/* An array of the strings of a list that NULL ends; the strings stay where they are. */
struct doc tree_strings(struct tree *tree, const char *const *list);

/* A container of its own with the same elements or members, whose values are shared; anything else
 * as it is. NULL, a missing member, gives an empty object. */
struct doc tree_shallow(struct tree *tree, const struct doc *doc);

/* The same of an object, without the members that `is_wanted` refuses. */
struct doc tree_filter(struct tree *tree, const struct doc *object,
    bool (*is_wanted)(const struct doc_member *member, void *context), void *context);

/* The same of an object, without the members that are null in the object `patch`. */
struct doc tree_without_nulls(struct tree *tree, const struct doc *object, const struct doc *patch);

/* The member of an object that is not shared, to be changed in place; NULL where there is none.
 * Valid until the object gets another member. */
struct doc *tree_member_bytes(struct doc *object, struct bytes key);
INLINE struct doc *tree_member(struct doc *object, const char *key);

/* The same, made as an empty object where it is missing or null; NULL after a failure. */
struct doc *tree_object_in(struct tree *tree, struct doc *object, const char *key);

/* -- Reading, where a missing value is a zero value -------------------------------------------- */

/* The text of a string member; empty where it is missing or no string. */
INLINE struct bytes tree_text(const struct doc *object, const char *key);

/* The number of an integer member; 0 where it is missing or no integer. */
INLINE int64_t tree_int(const struct doc *object, const char *key);

/* Whether the member is true. */
INLINE bool tree_is_true(const struct doc *object, const char *key);

/* The value at doc_lookup()'s path, NULL where it is missing or null. */
const struct doc *tree_at(const struct doc *doc, const char *path);

/* Elements or members of a container; 0 for anything else and for NULL. */
INLINE uint32_t tree_count(const struct doc *container);

/* Whether an array has an element equal to this one; NULL and other types have none. */
bool tree_has(const struct doc *array, const struct doc *element);

/* Whether `text` has exactly the bytes of `word`. */
INLINE bool tree_is_word(struct bytes text, const char *word);

#ifdef INLINE_DEFINITIONS
INLINE void tree_set(struct tree *tree, struct doc *object, const char *key, struct doc value)
{
    tree_set_bytes(tree, object, bytes_of_string(key), value);
}

INLINE struct doc *tree_member(struct doc *object, const char *key)
{
    return tree_member_bytes(object, bytes_of_string(key));
}

INLINE struct bytes tree_text(const struct doc *object, const char *key)
{
    const struct doc *value = doc_get(object, bytes_of_string(key));

    return value != NULL && value->type == DOC_STRING ? doc_bytes(value) : bytes_of(NULL, 0);
}

INLINE int64_t tree_int(const struct doc *object, const char *key)
{
    const struct doc *value = doc_get(object, bytes_of_string(key));

    return value != NULL && value->type == DOC_INT ? value->integer : 0;
}

INLINE bool tree_is_true(const struct doc *object, const char *key)
{
    const struct doc *value = doc_get(object, bytes_of_string(key));

    return value != NULL && value->type == DOC_BOOL && value->boolean;
}

INLINE uint32_t tree_count(const struct doc *container)
{
    return container != NULL && (container->type == DOC_ARRAY || container->type == DOC_OBJECT)
               ? container->count
               : 0;
}

INLINE bool tree_is_word(struct bytes text, const char *word)
{
    return bytes_are_equal(text, bytes_of_string(word));
}
#endif

#endif
