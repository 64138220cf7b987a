/* SPDX-License-Identifier: Apache-2.0 */
#include "server/audit/audit_cursor.h"

#include "base/pack.h"

enum err audit_cursor_encode(uint64_t index, struct buffer *out)
{
    struct pack_writer writer;

    pack_writer_init(&writer, out);
    pack_write_map(&writer, 1);
    pack_write_str(&writer, bytes_of_string("index"));
    pack_write_uint(&writer, index);
    return pack_writer_result(&writer);
}

enum err audit_cursor_decode(struct bytes encoded, uint64_t *out_index)
{
    struct pack_reader reader;
    uint64_t index;

    pack_reader_init(&reader, encoded);
    if (!pack_enter(&reader, "index")) {
        return ERR_MALFORMED;
    }
    index = pack_read_uint(&reader, INT64_MAX);
    if (pack_reader_result(&reader) != ERR_OK) {
        return ERR_MALFORMED;
    }
    *out_index = index;
    return ERR_OK;
}
