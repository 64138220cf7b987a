/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/metadata.h"

#include "base/number.h"
#include "base/uuid.h"
#include "schema/field/field.h"
#include "schema/schema.h"

enum { SUFFIX_SIZE = 5 }; /* The random part of a generated name. */

static const char revision_key[] = "resourceVersion";

static struct doc revision_text(struct tree *tree, uint64_t revision)
{
    char text[NUMBER_TEXT_MAX];

    return tree_copy_text(tree, bytes_of(text, number_write_uint(revision, text)));
}

void metadata_set(struct tree *tree, struct doc *object, const struct metadata *metadata)
{
    static const char *const kept[] = {
        "labels", "annotations", "ownerReferences", "finalizers", "managedFields", NULL};
    const struct doc *from = doc_get(object, bytes_of_string("metadata"));
    struct doc result = doc_object();
    char uid[UUID_TEXT_SIZE + 1];

    uuid_write(metadata->uid, uid);
    tree_set_some(tree, &result, "name", metadata->name);
    tree_set_some(tree, &result, "generateName", GET_TEXT(from, ObjectMeta.generateName));
    tree_set_some(tree, &result, "namespace", metadata->namespace);
    SET_FIELD(tree, &result, ObjectMeta.uid, tree_copy_text(tree, bytes_of_string(uid)));
    if (metadata->revision > 0) {
        tree_set(tree, &result, revision_key, revision_text(tree, metadata->revision));
    }
    if (metadata->generation != 0) {
        SET_FIELD(tree, &result, ObjectMeta.generation, doc_int(metadata->generation));
    }
    tree_set_some(tree, &result, "creationTimestamp", metadata->created);
    if (metadata->deleted.size > 0) {
        SET_FIELD(tree, &result, ObjectMeta.deletionTimestamp, doc_string(metadata->deleted));
        SET_FIELD(tree, &result, ObjectMeta.deletionGracePeriodSeconds, doc_int(metadata->grace_s));
    }
    for (uint32_t i = 0; i < tree_count(from); i++) {
        if (schema_list_has(kept, doc_key(&from->members[i]))) {
            tree_set_bytes(tree, &result, doc_key(&from->members[i]), from->members[i].value);
        }
    }
    SET_FIELD(tree, object, Object.metadata, result);
}

void metadata_set_revision(struct tree *tree, struct doc *object, uint64_t revision)
{
    const struct doc *from = doc_get(object, bytes_of_string("metadata"));
    struct doc result = doc_object();

    for (uint32_t i = 0; i < tree_count(from); i++) {
        struct bytes key = doc_key(&from->members[i]);
        if (!tree_is_word(key, revision_key)) {
            tree_set_bytes(tree, &result, key, from->members[i].value);
        }
        if (tree_is_word(key, "uid")) {
            tree_set(tree, &result, revision_key, revision_text(tree, revision));
        }
    }
    SET_FIELD(tree, object, Object.metadata, result);
}

struct bytes metadata_told_name(const struct doc *object, bool is_new)
{
    const struct doc *metadata = doc_get(object, bytes_of_string("metadata"));
    struct bytes name = GET_TEXT(metadata, ObjectMeta.name);
    struct bytes prefix = GET_TEXT(metadata, ObjectMeta.generateName);

    return is_new && prefix.size > 0 && prefix.size + SUFFIX_SIZE == name.size &&
                   memcmp(prefix.base, name.base, prefix.size) == 0
               ? prefix
               : name;
}
