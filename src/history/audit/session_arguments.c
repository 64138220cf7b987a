/* SPDX-License-Identifier: Apache-2.0 */
#include "history/audit/session_arguments.h"

#include "base/text.h"
#include "base/try.h"
#include "history/replay/entries/access_record.h"
#include "schema/field/field.h"

_Static_assert(ENTRY_SALT_SIZE == OBJECT_UID_SIZE, "the salt is used as a uid");

enum err session_arguments_close(const struct seal_key *key, const uint8_t salt[ENTRY_SALT_SIZE],
    struct arena *arena, struct doc *options)
{
    struct tree tree = {.arena = arena};
    const struct doc *words = tree_at(options, "command");
    struct bytes query = tree_text(options, "path"), path;
    struct doc result = tree_shallow(&tree, options), command = doc_array();

    FOR_EACH (word, words) {
        struct doc value = *word;

        if (INDEX_OF(word) > 0) {
            TRY(secret_close_value(key, salt, bytes_of_string("command"), arena, &value));
        }
        tree_append(&tree, &command, value);
    }
    if (words != NULL) {
        tree_set(&tree, &result, "command", command);
    }
    if (text_next(&query, '?', &path) && query.size > 0) {
        struct doc value = doc_string(query);

        TRY(secret_close_value(key, salt, bytes_of_string("query"), arena, &value));
        tree_set(&tree, &result, "path", doc_string(path));
        tree_set(&tree, &result, "query", value);
    }
    TRY(tree.err);
    *options = result;
    return ERR_OK;
}

struct doc session_arguments_read(
    const struct archive_entry *entry, const struct secret_keys *keys, struct arena *arena)
{
    struct doc record = access_record_read(entry, arena), opened;

    if (!secret_is_in_doc(tree_at(&record, "options"))) {
        return record;
    }
    if (keys != NULL && keys->find != NULL &&
        secret_open(keys, entry->entry.body.base, &record, arena, &opened) == ERR_OK) {
        return opened;
    }
    return secret_mask_all(&record, doc_text(SESSION_ARGUMENTS_MASK), arena) == ERR_OK ? record
                                                                                       : doc_null();
}
