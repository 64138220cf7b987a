/* SPDX-License-Identifier: Apache-2.0 */
#include "history/replay/entries/marker.h"

#include "base/try.h"
#include "log/entry.h"
#include "state/command.h"

enum err marker_encode(const struct origin *origin, struct buffer *out)
{
    TRY(command_encode(NULL, 0, out));
    return origin_encode(origin, bytes_of(NULL, 0), out);
}

bool marker_of(uint32_t kind, struct bytes body, struct origin *out_origin)
{
    struct command_reader reader;

    if (kind != COMMAND_ORIGIN) {
        return false;
    }
    command_reader_init_origin(&reader, body);
    return reader.left == 0 && command_reader_end(&reader) == ERR_OK &&
           origin_decode(reader.origin, out_origin) == ERR_OK;
}

bool marker_of_entry(const struct archive_entry *entry, struct origin *out_origin)
{
    struct bytes body = entry->entry.body;

    return entry->entry.type == ENTRY_COMMAND && entry->operations == 0 &&
           body.size > ENTRY_SALT_SIZE &&
           marker_of(entry_header_kind(entry->entry.header),
               bytes_of(body.base + ENTRY_SALT_SIZE, body.size - ENTRY_SALT_SIZE), out_origin);
}
