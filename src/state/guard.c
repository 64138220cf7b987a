/* SPDX-License-Identifier: Apache-2.0 */
#include "state/guard.h"

#include "base/pack.h"
#include "base/text.h"

enum { GUARD_VALUES = 5 };

static const char epoch_key[] = "reckon.dev\0epochs\0\0admission";

struct object_key guard_admission_epoch(void)
{
    return object_key_of("reckon.dev", "epochs", "", "admission");
}

static bool is_epoch(const struct object_key *key)
{
    return text_is(key->resource, "epochs") && text_is(key->group, "reckon.dev") &&
           key->namespace.size == 0 && text_is(key->name, "admission");
}

enum err guard_encode(const struct guard *guards, uint32_t count, struct buffer *out)
{
    struct pack_writer writer;

    if (count == 0 || count > GUARD_COUNT_MAX) {
        return count == 0 ? ERR_OK : ERR_TOO_BIG;
    }
    pack_writer_init(&writer, out);
    pack_write_array(&writer, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct object_key *key = &guards[i].key;

        if (!is_epoch(key)) {
            if (object_key_validate(key) != ERR_OK) {
                return ERR_INVALID;
            }
            pack_write_array(&writer, GUARD_VALUES);
            pack_write_str(&writer, key->group);
            pack_write_str(&writer, key->resource);
            pack_write_str(&writer, key->namespace);
            pack_write_str(&writer, key->name);
        }
        pack_write_uint(&writer, guards[i].revision);
    }
    return pack_writer_result(&writer);
}

/* The encoded key of the next guard, which may point into `storage`. */
static struct bytes read_key(struct pack_reader *reader, struct object_key_bytes *storage)
{
    struct object_key key;

    if (pack_reader_next(reader) != PACK_ARRAY) {
        return bytes_of(epoch_key, sizeof epoch_key - 1);
    }
    if (pack_read_array(reader, GUARD_VALUES) != GUARD_VALUES) {
        pack_reader_fail(reader, ERR_MALFORMED);
    }
    key.group = pack_read_str(reader, OBJECT_KEY_GROUP_MAX);
    key.resource = pack_read_str(reader, OBJECT_KEY_RESOURCE_MAX);
    key.namespace = pack_read_str(reader, OBJECT_KEY_NAMESPACE_MAX);
    key.name = pack_read_str(reader, OBJECT_KEY_NAME_MAX);
    if (object_key_encode(&key, storage) != ERR_OK) {
        pack_reader_fail(reader, ERR_MALFORMED);
        return bytes_of(NULL, 0);
    }
    return object_key_bytes_of(storage);
}

enum err guard_test(struct bytes guards, guard_holds_fn holds, const void *data)
{
    struct object_key_bytes storage;
    struct pack_reader reader;
    bool is_stale = false;
    uint32_t count;

    if (guards.size == 0) {
        return ERR_OK;
    }
    pack_reader_init(&reader, guards);
    count = pack_read_array(&reader, GUARD_COUNT_MAX);
    for (uint32_t i = 0; i < count && pack_reader_result(&reader) == ERR_OK; i++) {
        struct bytes key = read_key(&reader, &storage);
        uint64_t revision = pack_read_uint(&reader, UINT64_MAX);

        is_stale =
            is_stale || (pack_reader_result(&reader) == ERR_OK && !holds(data, key, revision));
    }
    if (count == 0 || pack_reader_end(&reader) != ERR_OK) {
        return ERR_MALFORMED;
    }
    return is_stale ? ERR_STALE : ERR_OK;
}
