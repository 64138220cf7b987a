/* SPDX-License-Identifier: Apache-2.0 */
/* Adds an entry's admission mutations, audit annotations and user to `reckon log show --json`. */
#include "base/doc_msgpack.h"
#include "cli/log_text.h"
#include "schema/tree.h"
#include "state/object_key.h"
#include "writer/webhook/webhook_record.h"

static struct doc list_mutations(struct tree *tree, struct bytes record)
{
    const struct webhook_record_change *change;
    struct webhook_record_reader reader;
    struct doc array = doc_array();

    webhook_record_reader_init(&reader, record);
    while ((change = webhook_record_next(&reader)) != NULL && tree->err == ERR_OK) {
        struct doc mutation = doc_object();
        struct object_key key;

        tree_set(
            tree, &mutation, change->is_webhook ? "webhook" : "policy", doc_string(change->by));
        if (object_key_decode(change->key, &key) == ERR_OK) {
            tree_set(tree, &mutation, "group", doc_string(key.group));
            tree_set(tree, &mutation, "resource", doc_string(key.resource));
            tree_set(tree, &mutation, "namespace", doc_string(key.namespace));
            tree_set(tree, &mutation, "name", doc_string(key.name));
        }
        tree_set(tree, &mutation, "path", doc_string(change->path));
        tree_append(tree, &array, mutation);
    }
    return array;
}

enum err log_text_admission(const struct origin *origin, struct arena *arena, struct doc *entry)
{
    struct doc mutations, annotations, user;
    struct tree tree = {.arena = arena};

    mutations = list_mutations(&tree, origin->admitted);
    if (mutations.count > 0) {
        tree_set(&tree, entry, "mutations", mutations);
    }
    if (origin->annotations.size > 0 &&
        doc_msgpack_decode(origin->annotations, arena, &annotations, NULL) == ERR_OK) {
        tree_set(&tree, entry, "annotations", annotations);
    }
    if (origin->user.size > 0 && doc_msgpack_decode(origin->user, arena, &user, NULL) == ERR_OK) {
        tree_set(&tree, entry, "user", user);
    }
    return tree.err;
}
