/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared by the files release_undo*.c.
 */
#ifndef HISTORY_RELEASES_UNDO_RELEASE_UNDO_IMPL_H
#define HISTORY_RELEASES_UNDO_RELEASE_UNDO_IMPL_H

#include "base/shell_quote.h"
#include "base/text.h"
#include "history/releases/release_impl.h"
#include "history/releases/undo/release_undo.h"
#include "state/object_peek.h"

#define RELEASE_UNDO_COMMIT_SIZE 12 /* Digits of an abbreviated commit. */

/* A copy of object[first][second], or of object[first]. Null if it is missing or `object` is NULL.
 */
static inline struct doc release_undo_peek(
    struct tree *tree, const struct object *object, const char *first, const char *second)
{
    const struct doc borrowed = release_peek(tree, object, first, second);
    struct doc doc = doc_null();

    if (tree->err == ERR_OK) {
        tree->err = doc_copy(&borrowed, tree->arena, &doc);
    }
    return doc;
}

/* Empty if the key is invalid. */
static inline struct bytes release_undo_encode(struct tree *tree, const struct object_key *key)
{
    struct object_key_bytes encoded;

    return object_key_encode(key, &encoded) == ERR_OK
               ? release_copy_text(tree, object_key_bytes_of(&encoded))
               : bytes_of(NULL, 0);
}

static inline struct object_key release_undo_decode(struct bytes encoded)
{
    struct object_key key;

    return object_key_decode(encoded, &key) == ERR_OK ? key : (struct object_key){0};
}

#endif
