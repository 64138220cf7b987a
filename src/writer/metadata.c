/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/metadata.h"

#include <stdlib.h>

#include "base/number.h"
#include "base/text.h"
#include "base/uuid.h"
#include "schema/field/field.h"
#include "schema/schema.h"

enum { SUFFIX_SIZE = 5 }; /* The random part of a generated name. */

enum { WARNED_UIDS_SIZE_MAX = 512 };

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

static int compare_owners(const struct doc *one, const struct doc *other)
{
    static const field_id texts[] = {FIELD(OwnerReference.uid), FIELD(OwnerReference.name),
        FIELD(OwnerReference.kind), FIELD(OwnerReference.apiVersion)};
    static const field_id flags[] = {
        FIELD(OwnerReference.controller), FIELD(OwnerReference.blockOwnerDeletion)};
    int order = 0;

    for (size_t i = 0; i < sizeof texts / sizeof texts[0] && order == 0; i++) {
        order = bytes_compare(field_get_text(one, texts[i]), field_get_text(other, texts[i]));
    }
    for (size_t i = 0; i < sizeof flags / sizeof flags[0] && order == 0; i++) {
        order = (field_get(one, flags[i]) != NULL) + field_get_bool(one, flags[i]) -
                (field_get(other, flags[i]) != NULL) - field_get_bool(other, flags[i]);
    }
    return order;
}

/* Equal references keep their order in the array. */
static int compare_owner_places(const void *left, const void *right)
{
    const struct doc *one = *(const struct doc *const *)left;
    const struct doc *other = *(const struct doc *const *)right;
    const int order = compare_owners(one, other);

    return order != 0 ? order : (one > other) - (one < other);
}

/* One flag for each of the references; NULL if none is repeated. */
static bool *find_repeated(struct tree *tree, const struct doc *owners)
{
    const struct doc **sorted =
        arena_alloc_array(tree->arena, owners->count, sizeof(const struct doc *));
    bool *is_repeated = arena_alloc_array(tree->arena, owners->count, sizeof *is_repeated);
    bool has_any = false;

    if (sorted == NULL || is_repeated == NULL) {
        tree->err = tree->err == ERR_OK ? ERR_NO_MEMORY : tree->err;
        return NULL;
    }
    for (uint32_t i = 0; i < owners->count; i++) {
        sorted[i] = &owners->elements[i];
    }
    qsort(sorted, owners->count, sizeof(const struct doc *), compare_owner_places);
    for (uint32_t i = 0; i < owners->count; i++) {
        const bool is_same = i > 0 && compare_owners(sorted[i - 1], sorted[i]) == 0;

        is_repeated[sorted[i] - owners->elements] = is_same;
        has_any = has_any || is_same;
    }
    return has_any ? is_repeated : NULL;
}

/* kubernetes: dedupOwnerReferences in k8s.io/apiserver/pkg/endpoints/handlers/rest.go. Clients get
 * the same warning. */
struct bytes metadata_merge_owners(struct tree *tree, struct doc *object, bool is_mutated)
{
    const struct doc *owners = GET(object, Object.metadata.ownerReferences);
    const bool *is_repeated = tree_count(owners) > 1 ? find_repeated(tree, owners) : NULL;
    struct doc kept = doc_array(), metadata;
    struct bytes uids = bytes_of_string("");

    if (is_repeated == NULL) {
        return uids;
    }
    for (uint32_t i = 0; i < owners->count; i++) {
        if (!is_repeated[i]) {
            tree_append(tree, &kept, owners->elements[i]);
        } else if (uids.size < WARNED_UIDS_SIZE_MAX) {
            uids = text_format(tree->arena, "%.*s%s%.*s", TEXT_OF(uids), uids.size > 0 ? ", " : "",
                TEXT_OF(GET_TEXT(&owners->elements[i], OwnerReference.uid)));
        }
    }
    metadata = tree_shallow(tree, GET(object, Object.metadata));
    SET_FIELD(tree, &metadata, ObjectMeta.ownerReferences, kept);
    SET_FIELD(tree, object, Object.metadata, metadata);
    return text_format(tree->arena,
        ".metadata.ownerReferences contains duplicate entries%s; API server dedups owner "
        "references "
        "in 1.20+, and may reject such requests as early as 1.24; please fix your requests; "
        "duplicate UID(s) observed: %.*s",
        is_mutated ? " after mutating admission happens" : "", TEXT_OF(uids));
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
