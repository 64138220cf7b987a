/* SPDX-License-Identifier: Apache-2.0 */
#include "state/object_custom.h"

#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "schema/schema_decode.h"
#include "schema/schema_default.h"
#include "state/object_peek.h"

struct bytes object_custom_version(const struct object *object)
{
    return object_peek_text(object, "metadata", OBJECT_CUSTOM_VERSION);
}

const struct schema_kind *object_custom_stored_kind(
    const struct object *object, const struct schema_kind *kind)
{
    const struct schema_custom *custom = kind->custom;
    struct bytes version;

    if (custom->version_count > 1) {
        version = object_custom_version(object);
        for (size_t i = 0; i < custom->version_count; i++) {
            if (text_is(version, custom->versions[i].version)) {
                return &custom->versions[i];
            }
        }
    }
    return custom->storage;
}

bool object_custom_needs_webhook(const struct object *object, const struct schema_kind *kind)
{
    return kind->custom != NULL && kind->custom->has_conversion_webhook &&
           object_custom_stored_kind(object, kind) != kind;
}

static enum err prune(const struct schema_kind *kind, struct arena *arena, struct doc *doc)
{
    struct doc given = *doc;
    enum err err = schema_decode(kind->object, &given, arena, doc, NULL, NULL);

    return err == ERR_MALFORMED ? ERR_CORRUPT : err;
}

enum err object_custom_read(const struct schema_kind *stored, const struct schema_kind *kind,
    struct arena *arena, struct doc *doc)
{
    TRY(prune(stored, arena, doc));
    TRY(schema_default(stored->object, doc, arena));
    return stored->custom->stamp != kind->custom->stamp ? prune(kind, arena, doc) : ERR_OK;
}

enum err object_custom_write(const struct schema_kind *kind, const struct doc *doc,
    struct arena *arena, struct doc *out_stored)
{
    const struct schema_kind *storage =
        kind->custom->has_conversion_webhook ? kind : kind->custom->storage;
    struct doc stored = *doc, metadata;
    struct tree tree = {.arena = arena};

    if (storage->custom->stamp != kind->custom->stamp) {
        tree.err = prune(storage, arena, &stored);
    }
    stored = tree_shallow(&tree, &stored);
    metadata = tree_shallow(&tree, GET(&stored, Object.metadata));
    tree_set(&tree, &metadata, OBJECT_CUSTOM_VERSION, doc_text(storage->version));
    SET_FIELD(&tree, &stored, Object.metadata, metadata);
    *out_stored = stored;
    return tree.err;
}
