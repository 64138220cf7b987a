/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Encodes and decodes the fields of the simulated archive's records.
 *
 * Thread   any: pure functions.
 */
#ifndef SIM_ARCHIVE_CODEC_H
#define SIM_ARCHIVE_CODEC_H

#include "base/check.h"
#include "log/archive.h"

static inline void put(struct buffer *out, const void *base, size_t size)
{
    CHECK(buffer_append(out, base, size) == ERR_OK);
}

static inline void put_u64(struct buffer *out, uint64_t value)
{
    uint8_t bytes[8];

    bytes_put_u64(bytes, value);
    put(out, bytes, sizeof bytes);
}

static inline uint64_t take_u64(struct bytes *content)
{
    uint64_t value;

    CHECK(content->size >= 8);
    value = bytes_get_u64(content->base);
    *content = bytes_of(content->base + 8, content->size - 8);
    return value;
}

static inline struct bytes take(struct bytes *content, size_t size)
{
    struct bytes taken = bytes_of(content->base, size);

    CHECK(content->size >= size);
    *content = bytes_of(content->base + size, content->size - size);
    return taken;
}

static inline void put_journal(struct buffer *out, const struct journal_position *journal)
{
    put_u64(out, journal->sequence);
    put_u64(out, journal->offset);
    put_u64(out, journal->checksum);
}

static inline struct journal_position take_journal(struct bytes *content)
{
    struct journal_position journal;

    memset(&journal, 0, sizeof journal);
    journal.sequence = take_u64(content);
    journal.offset = take_u64(content);
    journal.checksum = (typeof(journal.checksum))take_u64(content);
    return journal;
}

static inline void buffer_replace(struct buffer *buffer, struct bytes bytes)
{
    buffer_clear(buffer);
    put(buffer, bytes.base, bytes.size);
}

#endif
