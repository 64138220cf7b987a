/* SPDX-License-Identifier: Apache-2.0 */
#include "base/pick.h"

#include "base/check.h"
#include "base/doc_msgpack.h"
#include "base/pack.h"
#include "base/text.h"
#include "base/try.h"

static const struct pick *find(const struct pick *wanted, struct bytes key)
{
    for (; wanted->key != NULL; wanted++) {
        if (text_is(key, wanted->key)) {
            return wanted;
        }
    }
    return NULL;
}

static enum err read_value(struct pack_reader *reader, const struct pick *wanted,
    struct arena *arena, struct doc *out_value);

static enum err read_object(struct pack_reader *reader, const struct pick *wanted,
    struct arena *arena, struct doc *out_object)
{
    struct doc_member members[PICK_MEMBERS_MAX];
    uint32_t left = pack_read_map(reader, DOC_COUNT_MAX), count = 0, duplicate;
    enum err err = ERR_OK;

    for (; left > 0 && err == ERR_OK && reader->err == ERR_OK; left--) {
        struct bytes key = pack_read_str(reader, DOC_SIZE_MAX);
        const struct pick *found = find(wanted, key);

        if (found == NULL) {
            pack_read_skip(reader);
        } else {
            CHECK(count < PICK_MEMBERS_MAX);
            members[count] = (struct doc_member){.key = key.base, .key_size = (uint32_t)key.size};
            err = read_value(reader, found->below, arena, &members[count].value);
            count++;
        }
    }
    *out_object = doc_object();
    TRY(err);
    return count > 0 ? doc_object_make(arena, members, count, out_object, &duplicate) : ERR_OK;
}

static enum err read_array(struct pack_reader *reader, const struct pick *wanted,
    struct arena *arena, struct doc *out_array)
{
    uint32_t left = pack_read_array(reader, DOC_COUNT_MAX);

    *out_array = doc_array();
    for (; left > 0 && reader->err == ERR_OK; left--) {
        struct doc value;

        TRY(read_value(reader, wanted, arena, &value));
        TRY(doc_array_append(out_array, arena, value));
    }
    return ERR_OK;
}

/* A fast path for small maps of strings, such as labels. */
static enum err read_texts(struct pack_reader *reader, struct arena *arena, struct doc *out_object)
{
    struct doc_member members[PICK_MEMBERS_MAX];
    struct pack_reader from = *reader;
    uint32_t count = pack_read_map(reader, DOC_COUNT_MAX), duplicate;

    for (uint32_t i = 0; i < count; i++) {
        struct bytes key = pack_read_str(reader, DOC_SIZE_MAX), value;

        if (i == PICK_MEMBERS_MAX || pack_reader_next(reader) != PACK_STR) {
            *reader = from;
            return doc_msgpack_decode(pack_read_value(reader), arena, out_object, NULL);
        }
        value = pack_read_str(reader, DOC_SIZE_MAX);
        members[i] = (struct doc_member){
            .key = key.base, .key_size = (uint32_t)key.size, .value = doc_string(value)};
    }
    *out_object = doc_object();
    return count == 0 ? ERR_OK : doc_object_make(arena, members, count, out_object, &duplicate);
}

/* The recursion is bounded by the depth of the selection. */
static enum err read_value(struct pack_reader *reader, const struct pick *wanted,
    struct arena *arena, struct doc *out_value)
{
    enum pack_type type = pack_reader_next(reader);

    if (type == PACK_STR) {
        *out_value = doc_string(pack_read_str(reader, DOC_SIZE_MAX));
        return ERR_OK;
    }
    if (type == PACK_MAP && wanted != NULL) {
        return read_object(reader, wanted, arena, out_value);
    }
    if (type == PACK_MAP) {
        return read_texts(reader, arena, out_value);
    }
    if (type == PACK_BOOL) {
        *out_value = doc_bool(pack_read_bool(reader));
        return ERR_OK;
    }
    if (type == PACK_ARRAY && wanted != NULL) {
        return read_array(reader, wanted, arena, out_value);
    }
    return doc_msgpack_decode(pack_read_value(reader), arena, out_value, NULL);
}

enum err pick_read(
    struct bytes packed, const struct pick *wanted, struct arena *arena, struct doc *out_doc)
{
    struct pack_reader reader;
    enum err err;

    pack_reader_init(&reader, packed);
    err = read_object(&reader, wanted, arena, out_doc);
    if (err == ERR_OK && pack_reader_end(&reader) != ERR_OK) {
        return ERR_CORRUPT;
    }
    return err == ERR_OK || err == ERR_TOO_BIG || err == ERR_NO_MEMORY ? err : ERR_CORRUPT;
}
