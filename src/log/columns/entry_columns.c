/* SPDX-License-Identifier: Apache-2.0 */
#include "log/columns/entry_columns.h"

#include <stdlib.h>
#include <xxhash.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/compression.h"
#include "base/try.h"
#include "log/entry.h"

/* A column is either constant, or stored in one of the last two streams. */
enum stream { STREAM_SERIES, STREAM_DELTAS, STREAM_RANDOM, STREAMS };

enum {
    HEAD_SIZE = 8, /* The compressed sizes of the first two streams. */
    STREAM_MAX = RUN_SIZE_MAX + 2 * RUN_ENTRIES_MAX,
    DIFFERENCES_MAX = 96, /* Bytes in which an entry may differ from the last of its series. */
    RANDOM_STEP = 40,     /* The mean change of a column's deltas from which zstd gains nothing. */
    SLOTS = 4096
};

struct row {
    uint32_t offset; /* In the packed entries. */
    uint32_t next;   /* The next row of its series; 0: none. */
    uint32_t series;
};

struct series {
    uint32_t first, last; /* Rows. */
    uint32_t count;
    uint32_t size;         /* Of each packed entry. */
    const uint8_t *stored; /* When decoding: the first entry, then the stream of each column. */
};

struct table {
    struct row *rows;
    struct series *series;
    uint32_t series_count;
    struct buffer packed;
    struct buffer streams[STREAMS];
};

static enum err table_init(struct table *table, uint32_t count)
{
    table->rows = calloc(count, sizeof *table->rows);
    table->series = calloc(count, sizeof *table->series);
    buffer_init(&table->packed, RUN_SIZE_MAX);
    for (unsigned i = 0; i < STREAMS; i++) {
        buffer_init(&table->streams[i], STREAM_MAX);
    }
    return table->rows == NULL || table->series == NULL ? ERR_NO_MEMORY : ERR_OK;
}

static void table_deinit(struct table *table)
{
    free(table->rows);
    free(table->series);
    buffer_deinit(&table->packed);
    for (unsigned i = 0; i < STREAMS; i++) {
        buffer_deinit(&table->streams[i]);
    }
}

/* `number` is that of an existing series, or of the next new one. */
static void add_row(struct table *table, uint32_t row, uint32_t number)
{
    struct series *series = &table->series[number];

    if (number == table->series_count) {
        table->series_count++;
        series->first = row;
    } else {
        table->rows[series->last].next = row;
    }
    table->rows[row].series = number;
    series->last = row;
    series->count++;
}

/* -- Encoding ---------------------------------------------------------------------------------- */

/* Zero the body hash in `packed`, a copy of `entry`, and hash the entry's writer and sizes. */
static enum err prepare_row(const struct entry *entry, uint8_t *packed, uint64_t *out_shape)
{
    uint8_t hash[ENTRY_HASH_SIZE];
    struct entry_header header;

    *out_shape = (uint64_t)entry->header.size << 32 | entry->body.size;
    if (!entry_columns_omits_hash(entry)) {
        return ERR_OK;
    }
    entry_body_hash(entry->body, hash);
    if (entry_header_decode(entry->header, &header) != ERR_OK ||
        memcmp(hash, header.body_hash, sizeof hash) != 0) {
        return ERR_INVALID;
    }
    memset(packed + RUN_ENTRY_OVERHEAD + entry->header.size - sizeof hash, 0, sizeof hash);
    *out_shape = XXH3_64bits_withSeed(header.actor.user.base, header.actor.user.size, *out_shape);
    return ERR_OK;
}

static bool continues(const struct table *table, const struct series *series, struct bytes row)
{
    const uint8_t *last = table->packed.base + table->rows[series->last].offset;
    size_t differences = 0;

    if (series->size != row.size) {
        return false;
    }
    for (size_t at = 0; at + 8 <= row.size && differences <= DIFFERENCES_MAX; at += 8) {
        for (uint64_t bits = bytes_get_u64(last + at) ^ bytes_get_u64(row.base + at); bits != 0;
             bits >>= 8) {
            differences += (bits & 0xff) != 0;
        }
    }
    return differences <= DIFFERENCES_MAX;
}

static enum err find_series(struct table *table, const struct run *run)
{
    uint16_t latest[SLOTS] = {0}; /* The latest series of each shape. */
    const struct bytes all = run_packed(run, 0, run_count(run));

    TRY(buffer_append(&table->packed, all.base, all.size));
    for (uint32_t row = 0, offset = 0; row < run_count(run); row++) {
        const uint32_t size = (uint32_t)run_packed(run, row, 1).size;
        struct entry entry;
        uint8_t encoded[2];
        uint16_t *number;
        uint64_t shape;

        run_entry(run, row, &entry);
        TRY(prepare_row(&entry, table->packed.base + offset, &shape));
        number = &latest[shape % SLOTS];
        if (!continues(
                table, &table->series[*number], bytes_of(table->packed.base + offset, size))) {
            *number = (uint16_t)table->series_count;
            table->series[*number].size = size;
        }
        table->rows[row].offset = offset;
        offset += size;
        add_row(table, row, *number);
        bytes_put_u16(encoded, *number);
        TRY(buffer_append(&table->streams[STREAM_SERIES], encoded, sizeof encoded));
    }
    return ERR_OK;
}

/* Append the differences between a column's consecutive bytes to the stream that suits them. */
static enum err encode_column(
    struct table *table, const struct series *series, uint32_t column, uint8_t *out_stream)
{
    const uint32_t count = series->count - 1;
    const uint8_t *cells = table->packed.base + column;
    const struct row *row = &table->rows[series->first];
    uint8_t *deltas = buffer_reserve(&table->streams[STREAM_DELTAS], count);
    uint32_t steps = 0;

    if (deltas == NULL) {
        return ERR_NO_MEMORY;
    }
    for (uint32_t i = 0; i < count; i++, row = &table->rows[row->next]) {
        deltas[i] = (uint8_t)(cells[table->rows[row->next].offset] - cells[row->offset]);
        steps += (uint32_t)abs((int8_t)(deltas[i] - (i == 0 ? 0 : deltas[i - 1])));
    }
    if (steps > RANDOM_STEP * count) {
        *out_stream = STREAM_RANDOM;
        return buffer_append(&table->streams[STREAM_RANDOM], deltas, count);
    }
    *out_stream = STREAM_DELTAS;
    buffer_commit(&table->streams[STREAM_DELTAS], count);
    return ERR_OK;
}

static void mark_differences(const uint8_t *one, const uint8_t *other, size_t size, uint8_t *marks)
{
    size_t at = 0;

    for (; at + 8 <= size; at += 8) {
        uint64_t bits = bytes_get_u64(one + at) ^ bytes_get_u64(other + at);

        if (bits != 0) {
            bytes_put_u64(marks + at, bytes_get_u64(marks + at) | bits);
        }
    }
    for (; at < size; at++) {
        marks[at] |= one[at] ^ other[at];
    }
}

static enum err encode_series(struct table *table, const struct series *series)
{
    const uint8_t *first = table->packed.base + table->rows[series->first].offset;
    uint8_t *streams;

    TRY(buffer_append(&table->streams[STREAM_SERIES], first, series->size));
    if (series->count == 1) {
        return ERR_OK;
    }
    streams = buffer_reserve(&table->streams[STREAM_SERIES], series->size);
    if (streams == NULL) {
        return ERR_NO_MEMORY;
    }
    memset(streams, STREAM_SERIES, series->size);
    buffer_commit(&table->streams[STREAM_SERIES], series->size);
    for (uint32_t row = table->rows[series->first].next; row != 0; row = table->rows[row].next) {
        mark_differences(
            first, table->packed.base + table->rows[row].offset, series->size, streams);
    }
    for (uint32_t column = 0; column < series->size; column++) {
        if (streams[column] != STREAM_SERIES) {
            TRY(encode_column(table, series, column, &streams[column]));
        }
    }
    return ERR_OK;
}

static enum err write_streams(const struct table *table, struct buffer *out)
{
    const struct buffer *random = &table->streams[STREAM_RANDOM];
    const size_t head = out->size;
    enum err err = ERR_OK;

    TRY(buffer_append(out, (uint8_t[HEAD_SIZE]){0}, HEAD_SIZE));
    for (size_t i = 0; err == ERR_OK && i < STREAM_RANDOM; i++) {
        const size_t before = out->size;

        err = compression_pack(buffer_bytes(&table->streams[i]), out);
        bytes_put_u32(out->base + head + 4 * i, (uint32_t)(out->size - before));
    }
    TRY(err);
    return buffer_append(out, random->base, random->size);
}

static enum err verify(const struct table *table, uint32_t count, struct bytes encoded)
{
    AUTO(buffer_deinit) struct buffer decoded = {.size_max = RUN_SIZE_MAX};

    TRY(entry_columns_decode(encoded, count, &decoded));
    return bytes_are_equal(buffer_bytes(&decoded), buffer_bytes(&table->packed)) ? ERR_OK
                                                                                 : ERR_MALFORMED;
}

enum err entry_columns_encode(const struct run *run, struct buffer *out)
{
    AUTO(table_deinit) struct table table = {0};
    const size_t before = out->size;
    enum err err = table_init(&table, run_count(run));

    if (err == ERR_OK) {
        err = find_series(&table, run);
    }
    for (uint32_t i = 0; err == ERR_OK && i < table.series_count; i++) {
        err = encode_series(&table, &table.series[i]);
    }
    if (err == ERR_OK) {
        err = write_streams(&table, out);
    }
    if (err == ERR_OK) {
        err = verify(&table, run_count(run), bytes_of(out->base + before, out->size - before));
    }
    if (err != ERR_OK) {
        out->size = before;
    }
    return err;
}

/* -- Decoding ---------------------------------------------------------------------------------- */

/* Remove `size` bytes from the start of `stream`, and return them. NULL if it has fewer. */
static const uint8_t *take(struct bytes *stream, size_t size)
{
    const uint8_t *base = stream->base;

    if (base == NULL || size > stream->size) {
        return NULL;
    }
    *stream = bytes_of(base + size, stream->size - size);
    return base;
}

static enum err read_streams(
    struct table *table, struct bytes encoded, struct bytes out_streams[STREAMS])
{
    const uint8_t *head = take(&encoded, HEAD_SIZE);
    enum err err = head == NULL ? ERR_MALFORMED : ERR_OK;

    for (size_t i = 0; err == ERR_OK && i < STREAM_RANDOM; i++) {
        const size_t size = bytes_get_u32(head + 4 * i);
        const uint8_t *frame = take(&encoded, size);

        err = frame == NULL
                  ? ERR_MALFORMED
                  : compression_unpack(bytes_of(frame, size), STREAM_MAX, &table->streams[i]);
        out_streams[i] = buffer_bytes(&table->streams[i]);
    }
    out_streams[STREAM_RANDOM] = encoded;
    return err;
}

static enum err read_series(struct table *table, uint32_t count, struct bytes *stream)
{
    for (uint32_t row = 0; row < count; row++) {
        const uint8_t *number = take(stream, 2);

        if (number == NULL || bytes_get_u16(number) > table->series_count) {
            return ERR_MALFORMED;
        }
        add_row(table, row, bytes_get_u16(number));
    }
    for (uint32_t i = 0; i < table->series_count; i++) {
        struct series *series = &table->series[i];
        struct entry entry;

        series->stored = stream->base;
        if (run_unpack(stream, &entry) != ERR_OK) {
            return ERR_MALFORMED;
        }
        series->size = (uint32_t)(RUN_ENTRY_OVERHEAD + entry.header.size + entry.body.size);
        if (series->count > 1 && take(stream, series->size) == NULL) {
            return ERR_MALFORMED;
        }
    }
    return ERR_OK;
}

/* `offsets` has room for the series' rows. */
static enum err decode_series(const struct table *table, const struct series *series,
    struct bytes streams[STREAMS], uint32_t *offsets, uint8_t *packed)
{
    const uint32_t count = series->count;

    for (uint32_t i = 0, row = series->first; i < count; i++, row = table->rows[row].next) {
        offsets[i] = table->rows[row].offset;
        memcpy(packed + offsets[i], series->stored, series->size);
    }
    for (uint32_t column = 0; count > 1 && column < series->size; column++) {
        const uint8_t stream = series->stored[series->size + column];
        uint8_t cell = series->stored[column];
        const uint8_t *deltas;

        if (stream == STREAM_SERIES) {
            continue;
        }
        deltas = stream < STREAMS ? take(&streams[stream], count - 1) : NULL;
        if (deltas == NULL) {
            return ERR_MALFORMED;
        }
        for (uint32_t i = 1; i < count; i++) {
            cell = (uint8_t)(cell + deltas[i - 1]);
            packed[offsets[i] + column] = cell;
        }
    }
    return ERR_OK;
}

static enum err decode_rows(
    struct table *table, uint32_t count, struct bytes streams[STREAMS], struct buffer *out)
{
    size_t size = 0;
    uint32_t *offsets;
    uint8_t *packed;
    enum err err;

    CHECK(count > 0);
    for (uint32_t row = 0; row < count; row++) {
        table->rows[row].offset = (uint32_t)size;
        size += table->series[table->rows[row].series].size;
        if (size > RUN_SIZE_MAX) {
            return ERR_TOO_BIG;
        }
    }
    packed = buffer_reserve(out, size);
    offsets = calloc(count, sizeof *offsets);
    err = packed == NULL || offsets == NULL ? ERR_NO_MEMORY : ERR_OK;
    for (uint32_t i = 0; err == ERR_OK && i < table->series_count; i++) {
        err = decode_series(table, &table->series[i], streams, offsets, packed);
    }
    free(offsets);
    TRY(err);
    for (unsigned i = 0; i < STREAMS; i++) {
        if (streams[i].size != 0) {
            return ERR_MALFORMED;
        }
    }
    buffer_commit(out, size);
    return ERR_OK;
}

enum err entry_columns_decode(struct bytes encoded, uint32_t count, struct buffer *out)
{
    AUTO(table_deinit) struct table table = {0};
    struct bytes streams[STREAMS] = {{0}};

    if (count == 0 || count > RUN_ENTRIES_MAX) {
        return ERR_MALFORMED;
    }
    TRY(table_init(&table, count));
    TRY(read_streams(&table, encoded, streams));
    TRY(read_series(&table, count, &streams[STREAM_SERIES]));
    return decode_rows(&table, count, streams, out);
}

bool entry_columns_omits_hash(const struct entry *entry)
{
    return entry->type == ENTRY_COMMAND && entry->body.size > 0 &&
           entry->header.size >= ENTRY_HASH_SIZE;
}
