/* SPDX-License-Identifier: Apache-2.0 */
#include "state/image.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/pack.h"
#include "state/object_record.h"

enum {
    FORMAT = 1,
    FORMAT_AT = 8,
    RESERVED_AT = 12,
    INDEX_AT = 16,
    REVISION_AT = 24,
    COUNT_AT = 32,
    DIGEST_AT = 40,
    HEADER_SIZE = DIGEST_AT + DIGEST_SIZE,
    CHECKSUM_SIZE = SHA256_SIZE,
    HASHED_SIZE = 1 << 20 /* At a time. */
};

_Static_assert(HEADER_SIZE == IMAGE_HEAD_SIZE, "others step over it");
_Static_assert(CHECKSUM_SIZE == IMAGE_END_SIZE, "likewise");

static const uint8_t magic[FORMAT_AT] = {'r', 'e', 'c', 'k', 'o', 'n', 'I', 'M'};

/*
 * Both ends go through the parts of an image in the same order:
 *
 *   HEADER -> (HEAD -> KEY -> BODY)* -> CHECKSUM -> END
 */
enum part { PART_HEADER, PART_HEAD, PART_KEY, PART_BODY, PART_CHECKSUM, PART_END };

struct image_writer {
    struct view *view;
    struct object_map_cursor cursor;
    struct object *object; /* Whose record is being written; the view's. */
    enum part part;
    struct bytes rest; /* Of the part, not yet given out. */
    uint8_t header[HEADER_SIZE];
    uint8_t head[OBJECT_RECORD_HEAD_SIZE];
    uint8_t checksum[CHECKSUM_SIZE];
};

struct image_reader {
    struct object_map map;
    bool leaves_index;
    struct index index;    /* Of the map. */
    struct object *last;   /* Of the map, with the greatest key so far. */
    struct view_stat stat; /* What the header says. */
    struct digest digest;  /* Of the objects so far. */
    enum part part;        /* What comes next; PART_KEY stands for key and body together. */
    enum err err;
    struct object_record record;
    struct buffer partial; /* Bytes of the part, where they came in more than one chunk. */
    uint8_t checksum[CHECKSUM_SIZE];
};

static void encode_header(const struct view_stat *stat, uint8_t header[HEADER_SIZE])
{
    memcpy(header, magic, sizeof magic);
    bytes_put_u32(header + FORMAT_AT, FORMAT);
    bytes_put_u32(header + RESERVED_AT, 0);
    bytes_put_u64(header + INDEX_AT, stat->index);
    bytes_put_u64(header + REVISION_AT, stat->revision);
    bytes_put_u64(header + COUNT_AT, stat->count);
    digest_encode(&stat->digest, header + DIGEST_AT);
}

struct image_writer *image_writer_create(struct view *view)
{
    struct image_writer *writer = calloc(1, sizeof *writer);

    CHECK(writer != NULL);
    writer->view = view_ref(view);
    object_map_seek(&writer->cursor, view_map(view), (struct bytes){0});
    encode_header(view_stat(view), writer->header);
    /* The digest in the header covers the records, so the checksum covers everything. */
    sha256_of(bytes_of(writer->header, HEADER_SIZE), writer->checksum);
    writer->part = PART_HEADER;
    writer->rest = bytes_of(writer->header, HEADER_SIZE);
    return writer;
}

void image_writer_destroy(struct image_writer **writer)
{
    if (*writer == NULL) {
        return;
    }
    view_unref((*writer)->view);
    free(*writer);
    *writer = NULL;
}

/* Go on to the part behind the one that is used up. */
static void next_part(struct image_writer *writer)
{
    switch (writer->part) {
    case PART_HEADER:
    case PART_BODY:
        writer->object = object_map_next(&writer->cursor);
        if (writer->object == NULL) {
            writer->part = PART_CHECKSUM;
            writer->rest = bytes_of(writer->checksum, CHECKSUM_SIZE);
            break;
        }
        object_record_encode(writer->object, writer->head);
        writer->part = PART_HEAD;
        writer->rest = bytes_of(writer->head, sizeof writer->head);
        break;
    case PART_HEAD:
        writer->part = PART_KEY;
        writer->rest = object_key_encoded(writer->object);
        break;
    case PART_KEY:
        writer->part = PART_BODY;
        writer->rest = object_body(writer->object);
        break;
    case PART_CHECKSUM:
    case PART_END:
        writer->part = PART_END;
        break;
    }
}

enum err image_writer_next(struct image_writer *writer, size_t size_max, struct buffer *out)
{
    CHECK(size_max > 0);
    while (size_max > 0) {
        size_t size = writer->rest.size < size_max ? writer->rest.size : size_max;
        enum err err;

        if (size == 0) {
            next_part(writer);
            if (writer->part == PART_END) {
                break;
            }
            continue;
        }
        err = buffer_append(out, writer->rest.base, size);
        if (err != ERR_OK) {
            return err;
        }
        writer->rest = bytes_of(writer->rest.base + size, writer->rest.size - size);
        size_max -= size;
    }
    return ERR_OK;
}

enum err image_hash(struct view *view, uint8_t out_hash[SHA256_SIZE])
{
    AUTO(image_writer_destroy) struct image_writer *writer = image_writer_create(view);
    AUTO(buffer_deinit) struct buffer block = {.size_max = HASHED_SIZE};
    uint8_t hash[SHA256_SIZE] = {0};
    enum err err;

    while ((err = image_writer_next(writer, HASHED_SIZE, &block)) == ERR_OK && block.size > 0) {
        sha256_of_parts(
            (struct bytes[]){bytes_of(hash, sizeof hash), buffer_bytes(&block)}, 2, hash);
        buffer_clear(&block);
    }
    if (err == ERR_OK) {
        memcpy(out_hash, hash, sizeof hash);
    }
    return err;
}

struct image_reader *image_reader_create(void)
{
    struct image_reader *reader = calloc(1, sizeof *reader);

    CHECK(reader != NULL);
    reader->part = PART_HEADER;
    buffer_init(&reader->partial, (size_t)OBJECT_KEY_SIZE_MAX + OBJECT_BODY_MAX);
    return reader;
}

void image_reader_destroy(struct image_reader **reader)
{
    if (*reader == NULL) {
        return;
    }
    object_map_deinit(&(*reader)->map);
    index_deinit(&(*reader)->index);
    buffer_deinit(&(*reader)->partial);
    free(*reader);
    *reader = NULL;
}

static enum err refuse(
    struct image_reader *reader, enum err code, struct error *error, const char *what)
{
    reader->err = code;
    return error_set(error, code, "snapshot: %s", what);
}

/* After a record, or the header: another record or the checksum. */
static void expect_record(struct image_reader *reader)
{
    reader->part = reader->map.count < reader->stat.count ? PART_HEAD : PART_CHECKSUM;
}

static enum err read_header(struct image_reader *reader, const uint8_t *header, struct error *error)
{
    if (memcmp(header, magic, sizeof magic) != 0) {
        return refuse(reader, ERR_MALFORMED, error, "invalid magic number");
    }
    if (bytes_get_u32(header + FORMAT_AT) != FORMAT) {
        return refuse(reader, ERR_VERSION, error, "unsupported format version");
    }
    reader->stat.index = bytes_get_u64(header + INDEX_AT);
    reader->stat.revision = bytes_get_u64(header + REVISION_AT);
    reader->stat.count = bytes_get_u64(header + COUNT_AT);
    digest_decode(&reader->stat.digest, header + DIGEST_AT);
    if (bytes_get_u32(header + RESERVED_AT) != 0 || reader->stat.count > OBJECT_MAP_COUNT_MAX) {
        return refuse(reader, ERR_MALFORMED, error, "invalid header");
    }
    sha256_of(bytes_of(header, HEADER_SIZE), reader->checksum);
    expect_record(reader);
    return ERR_OK;
}

static enum err read_head(struct image_reader *reader, const uint8_t *head, struct error *error)
{
    if (object_record_decode(head, &reader->record) != ERR_OK ||
        reader->record.revision > reader->stat.revision) {
        return refuse(reader, ERR_MALFORMED, error, "invalid record header");
    }
    reader->part = PART_KEY;
    return ERR_OK;
}

static bool is_body(struct bytes body)
{
    struct pack_reader pack;

    pack_reader_init(&pack, body);
    if (pack_reader_next(&pack) != PACK_MAP) {
        return false;
    }
    pack_read_skip(&pack);
    return pack_reader_end(&pack) == ERR_OK;
}

static enum err read_object(struct image_reader *reader, const uint8_t *base, struct error *error)
{
    struct bytes key = bytes_of(base, reader->record.key_size);
    struct bytes body = bytes_of(base + key.size, reader->record.body_size);
    struct object_key parts;
    struct object *object;

    if (object_key_decode(key, &parts) != ERR_OK) {
        return refuse(reader, ERR_MALFORMED, error, "invalid record key");
    }
    if (reader->last != NULL && bytes_compare(object_key_encoded(reader->last), key) >= 0) {
        return refuse(reader, ERR_MALFORMED, error, "the records are out of order");
    }
    if (!is_body(body)) {
        return refuse(reader, ERR_MALFORMED, error, "invalid record body");
    }
    object = object_create(&(struct object_parts){
        .key = key,
        .uid = reader->record.uid,
        .created_revision = reader->record.created_revision,
        .revision = reader->record.revision,
        .body = body,
    });
    digest_add(&reader->digest, object);
    reader->last = object;
    CHECK(object_map_put(&reader->map, object) == NULL);
    if (!reader->leaves_index) {
        index_change(&reader->index, NULL, object);
    }
    expect_record(reader);
    return ERR_OK;
}

static enum err read_checksum(
    struct image_reader *reader, const uint8_t *checksum, struct error *error)
{
    if (memcmp(checksum, reader->checksum, CHECKSUM_SIZE) != 0) {
        return refuse(reader, ERR_CORRUPT, error, "the checksum does not match");
    }
    if (!digest_is_equal(&reader->digest, &reader->stat.digest)) {
        return refuse(reader, ERR_CORRUPT, error, "the objects do not match the digest");
    }
    reader->part = PART_END;
    return ERR_OK;
}

static size_t part_size(const struct image_reader *reader)
{
    switch (reader->part) {
    case PART_HEADER:
        return HEADER_SIZE;
    case PART_HEAD:
        return OBJECT_RECORD_HEAD_SIZE;
    case PART_KEY:
        return (size_t)reader->record.key_size + reader->record.body_size;
    case PART_CHECKSUM:
        return CHECKSUM_SIZE;
    default:
        UNREACHABLE();
    }
}

static enum err read_part(struct image_reader *reader, const uint8_t *base, struct error *error)
{
    switch (reader->part) {
    case PART_HEADER:
        return read_header(reader, base, error);
    case PART_HEAD:
        return read_head(reader, base, error);
    case PART_KEY:
        return read_object(reader, base, error);
    case PART_CHECKSUM:
        return read_checksum(reader, base, error);
    default:
        UNREACHABLE();
    }
}

void image_reader_leave_index(struct image_reader *reader)
{
    reader->leaves_index = true;
}

enum err image_reader_feed(struct image_reader *reader, struct bytes chunk, struct error *error)
{
    if (reader->err != ERR_OK) {
        return error_set(error, reader->err, "snapshot: an earlier chunk was rejected");
    }
    while (chunk.size > 0) {
        const uint8_t *base = chunk.base;
        size_t missing;
        enum err err;

        if (reader->part == PART_END) {
            return refuse(reader, ERR_MALFORMED, error, "unexpected data after the end");
        }
        missing = part_size(reader) - reader->partial.size;
        if (missing > chunk.size || reader->partial.size > 0) {
            missing = missing < chunk.size ? missing : chunk.size;
            err = buffer_append(&reader->partial, chunk.base, missing);
            if (err != ERR_OK) {
                return refuse(reader, err, error, "out of memory for a record");
            }
            base = reader->partial.base;
        }
        chunk = bytes_of(chunk.base + missing, chunk.size - missing);
        if (base == reader->partial.base && reader->partial.size < part_size(reader)) {
            break;
        }
        err = read_part(reader, base, error);
        if (err != ERR_OK) {
            return err;
        }
        buffer_clear(&reader->partial);
    }
    return ERR_OK;
}

enum err image_reader_finish(struct image_reader *reader, struct object_map *out_map,
    struct view_stat *out_stat, struct error *error)
{
    if (reader->err != ERR_OK) {
        return error_set(error, reader->err, "snapshot: an earlier chunk was rejected");
    }
    if (reader->part != PART_END) {
        return refuse(reader, ERR_MALFORMED, error, "unexpected end of data");
    }
    *out_map = reader->map;
    *out_stat = reader->stat;
    reader->map = (struct object_map){0};
    reader->last = NULL;
    reader->err = ERR_INVALID; /* Nothing more comes of this reader. */
    return ERR_OK;
}

void image_reader_take_index(struct image_reader *reader, struct index *out_index)
{
    *out_index = reader->index;
    reader->index = (struct index){0};
}
