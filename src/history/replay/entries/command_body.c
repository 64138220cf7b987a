/* SPDX-License-Identifier: Apache-2.0 */
#include "history/replay/entries/command_body.h"

#include "base/auto.h"
#include "base/check.h"
#include "base/try.h"
#include "state/command_pack.h"

/* A replacement is [1, compressed body]. Stripped operations are arrays of arrays. */
static const uint8_t replacement_head[] = {0x92, 0x01};

typedef enum err (*unpack_fn)(struct bytes packed, struct buffer *out);

static void unpack(struct command_body *body, struct bytes packed, unpack_fn on_unpack)
{
    enum err err;

    buffer_init(&body->unpacked, COMMAND_WHOLE_MAX);
    err = on_unpack(packed, &body->unpacked);
    /* Treating a failed allocation as an unreadable body would make servers diverge. */
    CHECK(err != ERR_NO_MEMORY);
    body->is_packed = true;
    body->bytes = err == ERR_OK ? buffer_bytes(&body->unpacked) : bytes_of(NULL, 0);
}

bool command_body_is(uint32_t kind)
{
    return kind == COMMAND_OBJECTS || kind == COMMAND_ORIGIN || kind == COMMAND_PACKED;
}

void command_body_open(struct command_body *out_body, uint32_t kind, struct bytes body)
{
    *out_body = (struct command_body){.bytes = body, .has_origin = kind != COMMAND_OBJECTS};
    if (kind == COMMAND_PACKED) {
        unpack(out_body, body, command_pack_open);
    }
}

void command_body_open_entry(
    struct command_body *out_body, uint32_t kind, const struct archive_entry *entry)
{
    struct bytes body = entry->entry.body;

    command_body_open(out_body, kind,
        body.size < ENTRY_SALT_SIZE
            ? bytes_of(NULL, 0)
            : bytes_of(body.base + ENTRY_SALT_SIZE, body.size - ENTRY_SALT_SIZE));
}

void command_body_open_stripped(struct command_body *out_body, struct bytes operations)
{
    if (command_body_is_replacement(operations)) {
        *out_body = (struct command_body){.has_origin = true};
        unpack(out_body,
            bytes_of(operations.base + sizeof replacement_head,
                operations.size - sizeof replacement_head),
            command_pack_open_stripped);
        return;
    }
    *out_body = (struct command_body){.bytes = operations, .is_stripped = true};
    if (command_pack_is_stripped(operations)) {
        unpack(out_body, operations, command_pack_open_stripped);
    }
}

void command_body_deinit(struct command_body *body)
{
    buffer_deinit(&body->unpacked);
}

void command_body_read(const struct command_body *body, struct command_reader *out_reader)
{
    if (body->is_stripped) {
        command_reader_init_stripped(out_reader, body->bytes);
    } else if (body->has_origin) {
        command_reader_init_origin(out_reader, body->bytes);
    } else {
        command_reader_init(out_reader, body->bytes);
    }
}

enum err command_body_strip(const struct command_body *body, struct buffer *out)
{
    AUTO(buffer_deinit) struct buffer left = {.size_max = COMMAND_WHOLE_MAX};
    struct command_reader reader;

    command_body_read(body, &reader);
    TRY(command_strip(&reader, &left));
    /* A purge stores a single MessagePack value per entry, so use the packed form to combine the
     * operations with their guards. */
    return body->is_packed || reader.guards.size > 0
               ? command_pack_make_stripped(buffer_bytes(&left), out)
               : buffer_append(out, left.base, left.size);
}

bool command_body_is_replacement(struct bytes remains)
{
    return remains.size > sizeof replacement_head &&
           memcmp(remains.base, replacement_head, sizeof replacement_head) == 0;
}

enum err command_body_make_replacement(struct bytes body, struct buffer *out)
{
    TRY(buffer_append(out, replacement_head, sizeof replacement_head));
    return command_pack_make_stripped(body, out);
}
