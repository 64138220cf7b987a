/* SPDX-License-Identifier: Apache-2.0 */
#include "log/archive_bundle.h"

#include <xxhash.h>

#include "base/auto.h"
#include "base/compression.h"
#include "base/try.h"
#include "log/columns/entry_columns.h"
#include "log/journal_record.h"

/* Field offsets in a bundle. The first three are common to all records of entry groups. */
enum {
    CHECKSUM_AT = 0,
    COUNT_AT = 8,
    KIND_AT = 12,
    REVISION_AT = 16,
    REVISION_END_AT = 24,
    CHAIN_AT = 32,
    FRAME_AT = 64
};

#define KIND_BUNDLE 2u
#define KIND_COLUMNAR 3u
#define PAYLOAD_MAX ((size_t)RUN_SIZE_MAX + JOURNAL_ITEM_HEAD)

_Static_assert(FRAME_AT - CHAIN_AT == sizeof(struct chain), "the chain fills the rest");

static uint64_t checksum_of(uint64_t first_index, struct bytes record)
{
    return XXH3_64bits_withSeed(record.base + COUNT_AT, record.size - COUNT_AT, first_index);
}

bool archive_bundle_is_one(struct bytes record)
{
    return record.size > FRAME_AT && (bytes_get_u32(record.base + KIND_AT) == KIND_BUNDLE ||
                                         bytes_get_u32(record.base + KIND_AT) == KIND_COLUMNAR);
}

uint32_t archive_bundle_peek(struct bytes record)
{
    return bytes_get_u32(record.base + COUNT_AT);
}

static enum err encode_rows(uint64_t first_index, const struct run *run, struct buffer *out)
{
    AUTO(buffer_deinit) struct buffer payload = {.size_max = PAYLOAD_MAX};
    struct bytes packed = run_packed(run, 0, run_count(run));
    struct journal_item_head item = {
        .size = (uint32_t)packed.size, .count = run_count(run), .first_index = first_index};
    uint8_t item_head[JOURNAL_ITEM_HEAD];

    journal_item_head_encode(&item, item_head);
    TRY(buffer_append(&payload, item_head, sizeof item_head));
    TRY(buffer_append(&payload, packed.base, packed.size));
    return compression_pack(buffer_bytes(&payload), out);
}

enum err archive_bundle_encode(
    const struct archive_reference *head, const struct run *run, struct buffer *out)
{
    uint8_t fixed[FRAME_AT] = {0};
    size_t before = out->size;
    bool is_columnar;
    struct bytes record;
    enum err err;

    bytes_put_u32(fixed + COUNT_AT, run_count(run));
    bytes_put_u64(fixed + REVISION_AT, head->revision);
    bytes_put_u64(fixed + REVISION_END_AT, head->revision_end);
    memcpy(fixed + CHAIN_AT, head->before.hash, sizeof head->before.hash);
    TRY(buffer_append(out, fixed, sizeof fixed));
    err = head->is_columnar ? entry_columns_encode(run, out) : ERR_INVALID;
    is_columnar = err != ERR_INVALID;
    if (!is_columnar) {
        err = encode_rows(head->first_index, run, out);
    }
    TRY(err);
    record = bytes_of(out->base + before, out->size - before);
    bytes_put_u32(out->base + before + KIND_AT, is_columnar ? KIND_COLUMNAR : KIND_BUNDLE);
    bytes_put_u64(out->base + before, checksum_of(head->first_index, record));
    return ERR_OK;
}

static enum err decode_columns(
    const struct archive_reference *head, struct bytes encoded, struct buffer *out)
{
    struct journal_item_head item = {.count = head->count, .first_index = head->first_index};

    TRY(buffer_append(out, (uint8_t[JOURNAL_ITEM_HEAD]){0}, JOURNAL_ITEM_HEAD));
    TRY(entry_columns_decode(encoded, head->count, out));
    item.size = (uint32_t)(out->size - JOURNAL_ITEM_HEAD);
    journal_item_head_encode(&item, out->base);
    return ERR_OK;
}

enum err archive_bundle_decode(uint64_t first_index, struct bytes record,
    struct archive_reference *out_head, struct buffer *out_payload)
{
    enum err err = ERR_OK;

    if (!archive_bundle_is_one(record) ||
        bytes_get_u64(record.base) != checksum_of(first_index, record) ||
        bytes_get_u32(record.base + COUNT_AT) == 0) {
        return ERR_CORRUPT;
    }
    *out_head = (struct archive_reference){.first_index = first_index,
        .count = bytes_get_u32(record.base + COUNT_AT),
        .is_columnar = bytes_get_u32(record.base + KIND_AT) == KIND_COLUMNAR,
        .revision = bytes_get_u64(record.base + REVISION_AT),
        .revision_end = bytes_get_u64(record.base + REVISION_END_AT)};
    memcpy(out_head->before.hash, record.base + CHAIN_AT, sizeof out_head->before.hash);
    if (out_payload != NULL) {
        struct bytes encoded = bytes_of(record.base + FRAME_AT, record.size - FRAME_AT);

        buffer_clear(out_payload);
        if (out_payload->size_max < PAYLOAD_MAX) {
            out_payload->size_max = PAYLOAD_MAX;
        }
        err = out_head->is_columnar ? decode_columns(out_head, encoded, out_payload)
                                    : compression_unpack(encoded, PAYLOAD_MAX, out_payload);
    }
    return err == ERR_OK || err == ERR_NO_MEMORY ? err : ERR_CORRUPT;
}
