/* SPDX-License-Identifier: Apache-2.0 */
#include "history/replay/entries/access_record.h"

#include "base/doc_msgpack.h"
#include "base/pack.h"
#include "base/text.h"
#include "schema/tree.h"

struct doc access_record_read(const struct archive_entry *entry, struct arena *arena)
{
    const struct bytes body = entry->entry.body;
    struct pack_reader reader;
    struct doc record;

    if (entry->is_purged || body.size <= ENTRY_SALT_SIZE) {
        return doc_null();
    }
    pack_reader_init(&reader, bytes_of(body.base + ENTRY_SALT_SIZE, body.size - ENTRY_SALT_SIZE));
    pack_read_array_of(&reader, 0);
    return doc_msgpack_decode(pack_read_value(&reader), arena, &record, NULL) == ERR_OK &&
                   record.type == DOC_OBJECT
               ? record
               : doc_null();
}

bool access_record_reads_secrets(const struct doc *record)
{
    const struct bytes resource = tree_text(record, "resource");

    if (record->type == DOC_NULL) {
        return true;
    }
    if (tree_int(record, "refused") != 0 || tree_int(record, "code") != 0) {
        return false;
    }
    /* A fork is the only successful GET of a path that is recorded. Its path may be missing. */
    return resource.size == 0
               ? text_is(tree_text(record, "verb"), "get") && tree_at(record, "annotations") == NULL
               : text_is(resource, "secrets") && tree_text(record, "group").size == 0;
}

struct access_record_token access_record_token(const struct doc *record)
{
    const struct doc *annotations = tree_at(record, "annotations");
    struct bytes id = tree_text(annotations, "authentication.kubernetes.io/issued-credential-id");
    struct bytes prefix; /* "JTI" */

    if (!text_is(tree_text(record, "subresource"), "token") || !text_next(&id, '=', &prefix)) {
        return (struct access_record_token){0};
    }
    return (struct access_record_token){
        .id = id, .expires = tree_text(annotations, "reckon.dev/issued-credential-expires")};
}

struct bytes access_record_term(struct arena *arena, struct bytes namespace, struct bytes name)
{
    name.size = namespace.size > 0 ? name.size : 0;
    return text_format(arena, "%.*s/%.*s", TEXT_OF(namespace), TEXT_OF(name));
}
