/* SPDX-License-Identifier: Apache-2.0 */
#include "base/doc_msgpack.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/check.h"
#include "base/pack.h"
#include "base/text.h"
#include "base/utf8.h"

/* -- Decoding ---------------------------------------------------------------------------------- */

/* An open container. Its header gives its size, so it is built in place. */
struct frame {
    struct doc *container;
    uint32_t next; /* Elements or members that were begun. */
    bool has_key;  /* Of the last of these. */
};

struct msgpack_reader {
    struct pack_reader pack; /* Over a copy in the arena, into which the texts point. */
    struct arena *arena;
    uint64_t claimed; /* Values that open containers have yet to begin. */
    int depth;
    bool takes_numbers; /* As keys. */
    struct frame frames[DOC_DEPTH_MAX];
};

static enum err begin(struct msgpack_reader *reader, enum doc_type type, struct doc *out_value)
{
    struct pack_reader *pack = &reader->pack;
    uint32_t count =
        type == DOC_ARRAY ? pack_read_array(pack, UINT32_MAX) : pack_read_map(pack, UINT32_MAX);
    enum err err = ERR_OK;

    /* Each value takes a byte at least, so the memory for them grows no faster than the input. */
    reader->claimed += count;
    if (pack->err != ERR_OK || reader->claimed > pack->size - pack->at) {
        return ERR_MALFORMED;
    }
    if (reader->depth == DOC_DEPTH_MAX) {
        return ERR_TOO_DEEP;
    }
    *out_value = (struct doc){.type = (uint8_t)type, .count = count};
    if (count == 0) {
        return ERR_OK;
    }
    if (type == DOC_OBJECT) {
        err = doc_object_alloc(reader->arena, count, out_value);
    } else if (count > DOC_COUNT_MAX) {
        err = ERR_TOO_BIG;
    } else {
        out_value->elements = arena_alloc(reader->arena, count * sizeof *out_value);
        err = out_value->elements == NULL ? arena_refusal(reader->arena, count * sizeof *out_value)
                                          : ERR_OK;
    }
    if (err == ERR_OK) {
        reader->frames[reader->depth++] = (struct frame){.container = out_value};
    }
    return err;
}

static struct doc read_integer(struct pack_reader *pack)
{
    struct pack_reader ahead = *pack;
    uint64_t natural = pack_read_uint(&ahead, UINT64_MAX);

    if (ahead.err == ERR_OK) {
        *pack = ahead;
        return doc_uint(natural);
    }
    return doc_int(pack_read_int(pack));
}

static enum err read_value(struct msgpack_reader *reader, struct doc *out_value)
{
    struct pack_reader *pack = &reader->pack;

    switch (pack_reader_next(pack)) {
    case PACK_STR:
        *out_value = doc_string(pack_read_str(pack, DOC_SIZE_MAX));
        break;
    case PACK_ARRAY:
        return begin(reader, DOC_ARRAY, out_value);
    case PACK_MAP:
        return begin(reader, DOC_OBJECT, out_value);
    case PACK_NIL:
        pack_read_nil(pack);
        *out_value = doc_null();
        break;
    case PACK_BOOL:
        *out_value = doc_bool(pack_read_bool(pack));
        break;
    case PACK_UINT:
    case PACK_INT:
        *out_value = read_integer(pack);
        break;
    case PACK_FLOAT:
        *out_value = doc_float(pack_read_float(pack));
        break;
    case PACK_BIN:
        *out_value = doc_binary(pack_read_bin(pack, DOC_SIZE_MAX));
        break;
    case PACK_EXT:
        return ERR_UNSUPPORTED;
    default:
        return ERR_MALFORMED;
    }
    return pack->err;
}

static enum err read_key(struct msgpack_reader *reader, struct doc_member *out_member)
{
    struct pack_reader *pack = &reader->pack;
    struct bytes key;

    out_member->mark = (uint32_t)pack->at;
    if (reader->takes_numbers && pack_reader_next(pack) == PACK_UINT) {
        key = text_format(reader->arena, "%" PRIu64, pack_read_uint(pack, UINT64_MAX));
    } else {
        key = pack_read_str(pack, DOC_SIZE_MAX);
    }
    out_member->key = key.base;
    out_member->key_size = (uint32_t)key.size;
    return pack->err != ERR_OK ? pack->err : key.base == NULL ? ERR_NO_MEMORY : ERR_OK;
}

/* After ERR_DUPLICATE the frame stands at the second key. */
static enum err end(struct msgpack_reader *reader, struct frame *frame)
{
    uint32_t duplicate;

    if (frame->container->type == DOC_OBJECT &&
        doc_object_finish(frame->container, &duplicate) != ERR_OK) {
        frame->next = duplicate + 1;
        reader->pack.at = frame->container->members[duplicate].mark;
        return ERR_DUPLICATE;
    }
    reader->depth--;
    return ERR_OK;
}

static enum err read_all(struct msgpack_reader *reader, struct doc *root)
{
    struct doc *value = root;

    for (;;) {
        enum err err = read_value(reader, value);
        struct frame *frame = NULL;

        while (err == ERR_OK && reader->depth > 0) {
            frame = &reader->frames[reader->depth - 1];
            if (frame->next < frame->container->count) {
                break;
            }
            err = end(reader, frame);
        }
        if (err != ERR_OK || reader->depth == 0) {
            return err == ERR_OK ? pack_reader_end(&reader->pack) : err;
        }
        reader->claimed--;
        if (frame->container->type == DOC_ARRAY) {
            value = &frame->container->elements[frame->next++];
            continue;
        }
        value = &frame->container->members[frame->next].value;
        err = read_key(reader, &frame->container->members[frame->next++]);
        frame->has_key = err == ERR_OK;
        if (err != ERR_OK) {
            return err;
        }
    }
}

/* The path has the form of doc_builder_path(). */
static void describe(const struct msgpack_reader *reader, enum err err, struct error *error)
{
    char path[256] = "";
    size_t at = 0;

    for (int i = 0; i < reader->depth && at + 1 < sizeof path; i++) {
        const struct frame *frame = &reader->frames[i];

        if (frame->container->type == DOC_ARRAY) {
            at += (size_t)snprintf(path + at, sizeof path - at, "[%u]", frame->next - 1);
        } else if (frame->has_key) {
            struct bytes key = doc_key(&frame->container->members[frame->next - 1]);

            at += (size_t)snprintf(path + at, sizeof path - at, "%s", at > 0 ? "." : "");
            for (size_t n = 0; n < key.size && at + 1 < sizeof path; n++) {
                path[at++] = (char)(key.base[n] < 0x20 || key.base[n] >= 0x7f ? '?' : key.base[n]);
            }
        }
    }
    error_set(error, err, "offset %zu: %s%s%s", reader->pack.at, err_text(err),
        path[0] == '\0' ? "" : " at ", path);
}

static enum err decode(struct bytes packed, bool takes_numbers, struct arena *arena,
    struct doc *out_doc, struct error *error)
{
    struct msgpack_reader reader;
    struct doc root;
    const uint8_t *copy;
    enum err err;

    if (packed.size > DOC_SIZE_MAX) {
        return error_set(error, ERR_TOO_BIG,
            "%zu bytes of MessagePack are more than the %u allowed", packed.size, DOC_SIZE_MAX);
    }
    copy = arena_copy(arena, packed);
    pack_reader_init(&reader.pack, bytes_of(copy, copy == NULL ? 0 : packed.size));
    reader.arena = arena;
    reader.claimed = 0;
    reader.depth = 0;
    reader.takes_numbers = takes_numbers;
    err = copy == NULL ? arena_refusal(arena, packed.size) : read_all(&reader, &root);
    if (err == ERR_OK) {
        *out_doc = root;
    } else {
        describe(&reader, err, error);
    }
    return err;
}

enum err doc_msgpack_decode(
    struct bytes packed, struct arena *arena, struct doc *out_doc, struct error *error)
{
    return decode(packed, false, arena, out_doc, error);
}

enum err doc_msgpack_decode_numbered(
    struct bytes packed, struct arena *arena, struct doc *out_doc, struct error *error)
{
    return decode(packed, true, arena, out_doc, error);
}

/* -- Encoding ---------------------------------------------------------------------------------- */

static enum err write_text(struct pack_writer *writer, struct bytes text)
{
    if (!utf8_is_valid(text)) {
        return ERR_INVALID;
    }
    pack_write_str(writer, text);
    return ERR_OK;
}

static enum err write_value(struct pack_writer *writer, const struct doc *value)
{
    switch (value->type) {
    case DOC_NULL:
        pack_write_nil(writer);
        return ERR_OK;
    case DOC_BOOL:
        pack_write_bool(writer, value->boolean);
        return ERR_OK;
    case DOC_INT:
        pack_write_int(writer, value->integer);
        return ERR_OK;
    case DOC_UINT:
        pack_write_uint(writer, value->natural);
        return ERR_OK;
    case DOC_FLOAT:
        pack_write_float(writer, value->number);
        return ERR_OK;
    case DOC_STRING:
        return write_text(writer, doc_bytes(value));
    case DOC_BINARY:
        pack_write_bin(writer, doc_bytes(value));
        return ERR_OK;
    case DOC_ARRAY:
        pack_write_array(writer, value->count);
        return ERR_OK;
    default:
        CHECK(value->type == DOC_OBJECT);
        pack_write_map(writer, value->count);
        return ERR_OK;
    }
}

enum err doc_msgpack_encode(const struct doc *doc, enum doc_walk_order order, struct buffer *buffer)
{
    struct pack_writer writer;
    struct doc_walk walk;
    enum err err = ERR_OK;

    pack_writer_init(&writer, buffer);
    doc_walk_init(&walk, doc, order);
    while (err == ERR_OK) {
        struct doc_step step = doc_walk_next(&walk);

        if (step.kind == DOC_STEP_DONE) {
            return ERR_OK;
        }
        if (step.kind == DOC_STEP_TOO_DEEP) {
            return ERR_TOO_DEEP;
        }
        if (step.kind == DOC_STEP_END) {
            continue;
        }
        if (step.member != NULL) {
            err = write_text(&writer, doc_key(step.member));
        }
        if (err == ERR_OK) {
            err = write_value(&writer, step.value);
        }
        if (err == ERR_OK) {
            err = pack_writer_result(&writer);
        }
    }
    return err;
}
