/* SPDX-License-Identifier: Apache-2.0 */
#include "log/entry.h"

#include "base/check.h"
#include "base/pack.h"
#include "base/sha256.h"
#include "base/utf8.h"

/* Values in the arrays that make up a header; docs/internals/formats/entry.md. */
enum {
    HEADER_VALUES = 8, /* format, kind, time, id, actor, causes, operations, body hash */
    ACTOR_VALUES = 7,  /* user, groups, method, credential, source, agent, command */
    CAUSES_VALUES = 3  /* indices, reactor, reactor version */
};

/* -- Sizes of the smallest forms --------------------------------------------------------------- */

/* A value that takes more bytes than these say was not written in its smallest form. Among forms of
 * the same size only an integer has two, signed and unsigned: read_uint() refuses the former. */

static size_t uint_size(uint64_t value)
{
    return value < 0x80          ? 1
           : value <= UINT8_MAX  ? 2
           : value <= UINT16_MAX ? 3
           : value <= UINT32_MAX ? 5
                                 : 9;
}

static size_t str_size(size_t size)
{
    return size + (size < 32 ? 1 : size <= UINT8_MAX ? 2 : size <= UINT16_MAX ? 3 : 5);
}

static size_t bin_size(size_t size)
{
    return size + (size <= UINT8_MAX ? 2 : size <= UINT16_MAX ? 3 : 5);
}

static size_t array_size(uint32_t count)
{
    return count < 16 ? 1 : count <= UINT16_MAX ? 3 : 5;
}

static size_t actor_size(const struct actor *actor)
{
    size_t size = array_size(ACTOR_VALUES) + array_size(actor->groups_count);

    for (uint32_t i = 0; i < actor->groups_count; i++) {
        size += str_size(actor->groups[i].size);
    }
    return size + str_size(actor->user.size) + str_size(actor->method.size) +
           str_size(actor->credential.size) + str_size(actor->source.size) +
           str_size(actor->agent.size) + str_size(actor->command.size);
}

static size_t causes_size(const struct causes *causes)
{
    size_t size = array_size(CAUSES_VALUES) + array_size(causes->count);

    for (uint32_t i = 0; i < causes->count; i++) {
        size += uint_size(causes->indices[i]);
    }
    return size + str_size(causes->reactor.size) + uint_size(causes->reactor_version);
}

/* -- Reading ----------------------------------------------------------------------------------- */

static uint64_t read_uint(struct pack_reader *reader, uint64_t max)
{
    if (pack_reader_next(reader) != PACK_UINT) {
        pack_reader_fail(reader, ERR_MALFORMED);
    }
    return pack_read_uint(reader, max);
}

static struct bytes read_text(struct pack_reader *reader)
{
    return pack_read_str(reader, ENTRY_TEXT_MAX);
}

/* Fail unless what was read since `start` takes exactly `size` bytes. */
static void expect_size(struct pack_reader *reader, size_t start, size_t size)
{
    if (reader->at - start != size) {
        pack_reader_fail(reader, ERR_MALFORMED);
    }
}

static void read_actor(struct pack_reader *reader, struct actor *out_actor)
{
    size_t start = reader->at;

    pack_read_array_of(reader, ACTOR_VALUES);
    out_actor->user = read_text(reader);
    out_actor->groups_count = pack_read_array(reader, ENTRY_GROUPS_MAX);
    for (uint32_t i = 0; i < out_actor->groups_count; i++) {
        out_actor->groups[i] = read_text(reader);
    }
    out_actor->method = read_text(reader);
    out_actor->credential = read_text(reader);
    out_actor->source = read_text(reader);
    out_actor->agent = read_text(reader);
    out_actor->command = read_text(reader);
    expect_size(reader, start, actor_size(out_actor));
}

static void read_causes(struct pack_reader *reader, struct causes *out_causes)
{
    size_t start = reader->at;
    uint64_t before = 0;

    pack_read_array_of(reader, CAUSES_VALUES);
    out_causes->count = pack_read_array(reader, ENTRY_CAUSES_MAX);
    for (uint32_t i = 0; i < out_causes->count; i++) {
        uint64_t index = read_uint(reader, UINT64_MAX);

        if (index <= before) {
            pack_reader_fail(reader, ERR_MALFORMED);
        }
        out_causes->indices[i] = index;
        before = index;
    }
    out_causes->reactor = read_text(reader);
    out_causes->reactor_version = (uint32_t)read_uint(reader, UINT32_MAX);
    expect_size(reader, start, causes_size(out_causes));
}

/* What comes first is the same in every format to come. */
static uint32_t read_kind(struct pack_reader *reader)
{
    uint32_t values = pack_read_array(reader, UINT16_MAX);
    uint64_t format = read_uint(reader, UINT64_MAX);
    uint32_t kind;

    if (reader->err == ERR_OK && format != ENTRY_FORMAT) {
        pack_reader_fail(reader, ERR_VERSION);
    }
    if (values != HEADER_VALUES) {
        pack_reader_fail(reader, ERR_MALFORMED);
    }
    kind = (uint32_t)read_uint(reader, UINT32_MAX);
    if (kind == 0) {
        pack_reader_fail(reader, ERR_MALFORMED);
    }
    return kind;
}

/* Read the values up to the id. */
static void read_begin(struct pack_reader *reader, struct entry_header *out_header)
{
    out_header->kind = read_kind(reader);
    out_header->time_ms = read_uint(reader, UINT64_MAX);
    pack_read_bin_into(reader, out_header->id.bytes, ENTRY_ID_SIZE);
    expect_size(reader, 0,
        array_size(HEADER_VALUES) + uint_size(ENTRY_FORMAT) + uint_size(out_header->kind) +
            uint_size(out_header->time_ms) + bin_size(ENTRY_ID_SIZE));
}

enum err entry_header_decode(struct bytes encoded, struct entry_header *out_header)
{
    struct pack_reader reader;
    size_t start;

    if (encoded.size > ENTRY_HEADER_MAX) {
        return ERR_TOO_BIG;
    }
    pack_reader_init(&reader, encoded);
    read_begin(&reader, out_header);
    read_actor(&reader, &out_header->actor);
    read_causes(&reader, &out_header->causes);
    start = reader.at;
    out_header->operations = (uint32_t)read_uint(&reader, ENTRY_OPERATIONS_MAX);
    pack_read_bin_into(&reader, out_header->body_hash, ENTRY_HASH_SIZE);
    expect_size(&reader, start, uint_size(out_header->operations) + bin_size(ENTRY_HASH_SIZE));
    return pack_reader_end(&reader);
}

enum err entry_header_id(struct bytes encoded, struct command_id *out_id)
{
    struct entry_header header;
    struct pack_reader reader;

    pack_reader_init(&reader, encoded);
    read_begin(&reader, &header);
    if (pack_reader_result(&reader) == ERR_OK) {
        *out_id = header.id;
    }
    return pack_reader_result(&reader);
}

uint32_t entry_header_kind(struct bytes encoded)
{
    struct pack_reader reader;
    uint32_t kind;

    pack_reader_init(&reader, encoded);
    kind = read_kind(&reader);
    return pack_reader_result(&reader) == ERR_OK ? kind : 0;
}

enum err entry_header_operations(struct bytes encoded, uint32_t *out_operations)
{
    struct entry_header header;
    struct pack_reader reader;

    pack_reader_init(&reader, encoded);
    read_begin(&reader, &header);
    pack_read_skip(&reader); /* The actor, */
    pack_read_skip(&reader); /* the causes. */
    header.operations = (uint32_t)read_uint(&reader, ENTRY_OPERATIONS_MAX);
    if (pack_reader_result(&reader) == ERR_OK) {
        *out_operations = header.operations;
    }
    return pack_reader_result(&reader);
}

/* -- Writing ----------------------------------------------------------------------------------- */

static void write_text(struct pack_writer *writer, struct bytes text)
{
    if (writer->err == ERR_OK && text.size > ENTRY_TEXT_MAX) {
        writer->err = ERR_TOO_BIG;
    } else if (writer->err == ERR_OK && !utf8_is_valid(text)) {
        writer->err = ERR_INVALID;
    }
    pack_write_str(writer, text);
}

static void write_count(struct pack_writer *writer, uint32_t count, uint32_t count_max)
{
    if (writer->err == ERR_OK && count > count_max) {
        writer->err = ERR_TOO_BIG;
    }
    pack_write_array(writer, count);
}

static void write_actor(struct pack_writer *writer, const struct actor *actor)
{
    pack_write_array(writer, ACTOR_VALUES);
    write_text(writer, actor->user);
    write_count(writer, actor->groups_count, ENTRY_GROUPS_MAX);
    for (uint32_t i = 0; writer->err == ERR_OK && i < actor->groups_count; i++) {
        write_text(writer, actor->groups[i]);
    }
    write_text(writer, actor->method);
    write_text(writer, actor->credential);
    write_text(writer, actor->source);
    write_text(writer, actor->agent);
    write_text(writer, actor->command);
}

static void write_causes(struct pack_writer *writer, const struct causes *causes)
{
    uint64_t before = 0;

    pack_write_array(writer, CAUSES_VALUES);
    write_count(writer, causes->count, ENTRY_CAUSES_MAX);
    for (uint32_t i = 0; writer->err == ERR_OK && i < causes->count; i++) {
        if (causes->indices[i] <= before) {
            writer->err = ERR_INVALID;
        }
        before = causes->indices[i];
        pack_write_uint(writer, before);
    }
    write_text(writer, causes->reactor);
    pack_write_uint(writer, causes->reactor_version);
}

static void write_begin(
    struct pack_writer *writer, uint32_t kind, uint64_t time_ms, const struct command_id *id)
{
    CHECK(kind > 0);
    pack_write_array(writer, HEADER_VALUES);
    pack_write_uint(writer, ENTRY_FORMAT);
    pack_write_uint(writer, kind);
    pack_write_uint(writer, time_ms);
    pack_write_bin(writer, bytes_of(id->bytes, ENTRY_ID_SIZE));
}

static void write_end(
    struct pack_writer *writer, uint32_t operations, const uint8_t body_hash[ENTRY_HASH_SIZE])
{
    if (writer->err == ERR_OK && operations > ENTRY_OPERATIONS_MAX) {
        writer->err = ERR_TOO_BIG;
    }
    pack_write_uint(writer, operations);
    pack_write_bin(writer, bytes_of(body_hash, ENTRY_HASH_SIZE));
}

/* The outcome of what was appended behind the first `before` bytes, which alone stay if it
 * failed. */
static enum err settle(const struct pack_writer *writer, size_t before)
{
    struct buffer *out = writer->buffer;
    enum err err = pack_writer_result(writer);

    if (err == ERR_OK && out->size - before > ENTRY_HEADER_MAX) {
        err = ERR_TOO_BIG;
    }
    if (err != ERR_OK) {
        out->size = before;
    }
    return err;
}

enum err entry_header_encode(const struct entry_header *header, struct buffer *out)
{
    struct pack_writer writer;
    size_t before = out->size;

    pack_writer_init(&writer, out);
    write_begin(&writer, header->kind, header->time_ms, &header->id);
    write_actor(&writer, &header->actor);
    write_causes(&writer, &header->causes);
    write_end(&writer, header->operations, header->body_hash);
    return settle(&writer, before);
}

enum err actor_encode(const struct actor *actor, struct buffer *out)
{
    struct pack_writer writer;
    size_t before = out->size;

    pack_writer_init(&writer, out);
    write_actor(&writer, actor);
    return settle(&writer, before);
}

enum err causes_encode(const struct causes *causes, struct buffer *out)
{
    struct pack_writer writer;
    size_t before = out->size;

    pack_writer_init(&writer, out);
    write_causes(&writer, causes);
    return settle(&writer, before);
}

/* Whether `parts` hold what a header may hold. ERR_MALFORMED, ERR_TOO_BIG. */
static enum err parts_check(const struct entry_parts *parts)
{
    struct pack_reader reader;
    struct actor actor;
    struct causes causes;
    enum err err;

    if (parts->kind == 0) {
        return ERR_MALFORMED;
    }
    if (parts->actor.size > ENTRY_HEADER_MAX || parts->causes.size > ENTRY_HEADER_MAX) {
        return ERR_TOO_BIG;
    }
    pack_reader_init(&reader, parts->actor);
    read_actor(&reader, &actor);
    err = pack_reader_end(&reader);
    if (err != ERR_OK) {
        return err;
    }
    pack_reader_init(&reader, parts->causes);
    read_causes(&reader, &causes);
    return pack_reader_end(&reader);
}

enum err entry_header_assemble(
    const struct entry_parts *parts, uint64_t time_ms, struct buffer *out)
{
    struct pack_writer writer;
    size_t before = out->size;
    enum err err = parts_check(parts);

    if (err != ERR_OK) {
        return err;
    }
    pack_writer_init(&writer, out);
    write_begin(&writer, parts->kind, time_ms, &parts->id);
    pack_write_raw(&writer, parts->actor);
    pack_write_raw(&writer, parts->causes);
    write_end(&writer, parts->operations, parts->body_hash);
    return settle(&writer, before);
}

/* -- Bodies and ids ---------------------------------------------------------------------------- */

void entry_body_hash(struct bytes body, uint8_t out_hash[ENTRY_HASH_SIZE])
{
    sha256_of(body, out_hash);
}

enum err entry_body_operations(struct bytes body, uint32_t *out_operations)
{
    struct pack_reader reader;
    uint32_t count;

    if (body.size > ENTRY_BODY_MAX) {
        return ERR_TOO_BIG;
    }
    if (body.size < ENTRY_SALT_SIZE) {
        return ERR_MALFORMED;
    }
    pack_reader_init(&reader, bytes_of(body.base + ENTRY_SALT_SIZE, body.size - ENTRY_SALT_SIZE));
    count = pack_read_array(&reader, UINT32_MAX);
    if (pack_reader_result(&reader) != ERR_OK) {
        return pack_reader_result(&reader);
    }
    if (count > ENTRY_OPERATIONS_MAX) {
        return ERR_TOO_BIG;
    }
    *out_operations = count;
    return ERR_OK;
}

uint64_t command_id_time_ms(const struct command_id *id)
{
    return bytes_get_key_u64(id->bytes) >> 16;
}
