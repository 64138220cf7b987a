/* SPDX-License-Identifier: Apache-2.0 */
#include "server/mirror/mirror_object.h"

#include "base/auto.h"
#include "base/text.h"
#include "history/mirror/mirror_digest.h"
#include "schema/apply/client_side_apply.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/form.h"
#include "schema/schema_decode.h"
#include "state/mirror.h"
#include "state/object_custom.h"
#include "writer/secret.h"

enum { PRUNED_MAX = 8 };

_Static_assert(MIRROR_OBJECT_KEY_SIZE == MIRROR_DIGEST_KEY_SIZE, "it is the same key");

static void omit_value(
    struct tree *tree, const uint8_t *key, struct bytes uid, struct doc_member *member)
{
    member->value = mirror_digest_of(tree, key, uid, doc_key(member),
        member->value.type == DOC_STRING ? doc_bytes(&member->value) : bytes_of_string(""));
}

static void omit_values(struct tree *tree, const uint8_t *key, struct doc *secret)
{
    struct doc *metadata = tree_member(secret, "metadata"), *data;
    struct doc *annotations = metadata != NULL ? tree_member(metadata, "annotations") : NULL;
    struct bytes uid = GET_TEXT(metadata, ObjectMeta.uid);

    (void)doc_object_remove(secret, bytes_of_string("stringData"));
    data = tree_member(secret, "data");
    for (uint32_t i = 0; i < tree_count(annotations); i++) {
        struct doc_member *member = &annotations->members[i];

        /* kubectl's annotation has to remain JSON. */
        if (text_is(doc_key(member), CLIENT_SIDE_APPLY_ANNOTATION)) {
            member->value = doc_text("{}");
        } else if (!secret_annotation_is_public(doc_key(member))) {
            omit_value(tree, key, uid, member);
        }
    }
    for (uint32_t i = 0; i < tree_count(data); i++) {
        omit_value(tree, key, uid, &data->members[i]);
    }
}

static struct bytes list_fields(const struct issues *unknown, struct arena *arena)
{
    struct bytes text = bytes_of_string("");

    for (uint32_t i = 0; i < unknown->count && i < PRUNED_MAX; i++) {
        text = text_format(arena, "%.*s%s%.*s", TEXT_OF(text), i > 0 ? ", " : "",
            TEXT_OF(unknown->items[i].field));
    }
    return unknown->count > PRUNED_MAX ? text_format(arena, "%.*s and more", TEXT_OF(text)) : text;
}

enum err mirror_object_convert(const struct mirror_object_type *type, const struct doc *object,
    struct arena *arena, struct doc *out_stored, struct bytes *out_pruned, struct error *error)
{
    bool is_secret = type->kind != NULL && type->kind->builtin == KIND_SECRET;
    struct doc doc, metadata;
    struct issues unknown;
    struct tree tree = {.arena = arena};

    issues_init(&unknown, arena);
    if (type->kind == NULL) {
        doc = tree_shallow(&tree, object);
        metadata = tree_shallow(&tree, GET(object, Object.metadata));
        tree_set(&tree, &metadata, OBJECT_CUSTOM_VERSION, doc_string(type->version));
        SET_FIELD(&tree, &doc, Object.metadata, metadata);
    } else {
        tree.err = schema_decode(
            type->kind->object, object, arena, &doc, &unknown, is_secret ? NULL : error);
    }
    if (tree.err == ERR_OK && is_secret && type->digest_key != NULL) {
        omit_values(&tree, type->digest_key, &doc);
    }
    if (tree.err == ERR_OK && type->kind != NULL) {
        tree.err = form_to_stored(type->kind, &doc, arena, &doc);
    }
    if (tree.err != ERR_OK) {
        return error->code != ERR_OK ? tree.err
                                     : error_set(error, tree.err, "%s", err_text(tree.err));
    }
    *out_stored = doc;
    *out_pruned = list_fields(&unknown, arena);
    return ERR_OK;
}
