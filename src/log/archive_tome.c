/* SPDX-License-Identifier: Apache-2.0 */
#include "log/archive_tome.h"

#include <xxhash.h>

#include "log/columns/entry_columns.h"
#include "log/entry.h"
#include "log/journal_record.h"

/* Offsets in a reference. The first three fields are those of every group's record. */
enum {
    CHECKSUM_AT = 0,
    COUNT_AT = 8,
    KIND_AT = 12,
    REVISION_AT = 16,
    REVISION_END_AT = 24,
    JOURNAL_AT = 32,
    TOME_AT = 40,
    SEQUENCE_AT = 48,
    OFFSET_AT = 56,
    SLOT_AT = 64,
    ZERO_AT = 68,
    SIZE_AT = 72,
    CHAIN_AT = 80,
    END = 112
};

#define KIND_REFERENCE 1u

_Static_assert(END == ARCHIVE_REFERENCE_SIZE, "the layout and its size are one");
_Static_assert(END - CHAIN_AT == sizeof(struct chain), "the chain fills the rest");

/* -- References ------------------------------------------------------------------------------ */

static uint64_t checksum_of(uint64_t first_index, const uint8_t *record)
{
    return XXH3_64bits_withSeed(record + COUNT_AT, END - COUNT_AT, first_index);
}

void archive_reference_encode(
    const struct archive_reference *reference, uint8_t out[ARCHIVE_REFERENCE_SIZE])
{
    const struct journal_place *place = &reference->place;

    bytes_put_u32(out + COUNT_AT, reference->count);
    bytes_put_u32(out + KIND_AT, KIND_REFERENCE);
    bytes_put_u64(out + REVISION_AT, reference->revision);
    bytes_put_u64(out + REVISION_END_AT, reference->revision_end);
    bytes_put_u64(out + JOURNAL_AT, place->journal_id);
    bytes_put_u64(out + TOME_AT, place->tome);
    bytes_put_u64(out + SEQUENCE_AT, place->sequence);
    bytes_put_u64(out + OFFSET_AT, place->offset);
    bytes_put_u32(out + SLOT_AT, place->slot);
    bytes_put_u32(out + ZERO_AT, 0);
    bytes_put_u64(out + SIZE_AT, place->slot_size);
    memcpy(out + CHAIN_AT, reference->before.hash, sizeof reference->before.hash);
    bytes_put_u64(out + CHECKSUM_AT, checksum_of(reference->first_index, out));
}

bool archive_reference_is_one(struct bytes record)
{
    return record.size == END && bytes_get_u32(record.base + KIND_AT) == KIND_REFERENCE;
}

enum err archive_reference_decode(
    uint64_t first_index, struct bytes record, struct archive_reference *out_reference)
{
    const uint8_t *base = record.base;

    if (!archive_reference_is_one(record) ||
        bytes_get_u64(base + CHECKSUM_AT) != checksum_of(first_index, base) ||
        bytes_get_u32(base + COUNT_AT) == 0 || bytes_get_u32(base + ZERO_AT) != 0) {
        return ERR_CORRUPT;
    }
    *out_reference = (struct archive_reference){
        .first_index = first_index,
        .count = bytes_get_u32(base + COUNT_AT),
        .revision = bytes_get_u64(base + REVISION_AT),
        .revision_end = bytes_get_u64(base + REVISION_END_AT),
        .place =
            {
                .journal_id = bytes_get_u64(base + JOURNAL_AT),
                .tome = bytes_get_u64(base + TOME_AT),
                .sequence = bytes_get_u64(base + SEQUENCE_AT),
                .offset = bytes_get_u64(base + OFFSET_AT),
                .slot = bytes_get_u32(base + SLOT_AT),
                .slot_size = bytes_get_u64(base + SIZE_AT),
            },
    };
    memcpy(out_reference->before.hash, base + CHAIN_AT, sizeof out_reference->before.hash);
    return ERR_OK;
}

/* -- Reading --------------------------------------------------------------------------------- */

void archive_tome_view_open(
    struct archive_tome_view *view, const struct archive_reference *reference, struct bytes payload)
{
    *view = (struct archive_tome_view){
        .payload = payload,
        .index = reference->first_index,
        .end = reference->first_index + reference->count,
        .chain = reference->before,
        .omits_hashes = reference->is_columnar,
        .revision = reference->revision,
    };
}

/* A run replaces every entry from its first index on: the last run of the record that begins at or
 * before the next entry holds it, up to where a later one begins. */
static bool find_run(struct archive_tome_view *view)
{
    struct bytes rest = view->payload;
    uint64_t first = 0;

    view->packed_end = 0;
    while (rest.size >= JOURNAL_ITEM_HEAD) {
        struct journal_item_head item;

        journal_item_head_decode(rest.base, &item);
        rest = bytes_of(rest.base + JOURNAL_ITEM_HEAD, rest.size - JOURNAL_ITEM_HEAD);
        if (item.size > rest.size || item.first_index > UINT64_MAX - item.count) {
            return false;
        }
        if (item.first_index <= view->index) {
            first = item.first_index;
            view->packed = bytes_of(rest.base, item.size);
            view->packed_end = item.first_index + item.count;
        } else if (item.first_index < view->packed_end) {
            view->packed_end = item.first_index;
        }
        rest = bytes_of(rest.base + item.size, rest.size - item.size);
    }
    while (first < view->index && view->index < view->packed_end) {
        struct entry entry;

        if (run_unpack(&view->packed, &entry) != ERR_OK) {
            return false;
        }
        first++;
    }
    return view->index < view->packed_end;
}

/* In a valid header, the number of operations precedes the body hash. It takes one byte unless the
 * prefix of a longer integer comes before that. */
static bool peek_operations(struct bytes header, uint32_t *out_operations)
{
    const uint8_t *last;

    if (header.size < 2 * ENTRY_HASH_SIZE) {
        return false;
    }
    last = header.base + header.size - ENTRY_HASH_SIZE - 3;
    *out_operations = *last;
    return *last < 0x80 && last[-2] != 0xcd && last[-4] != 0xce;
}

bool archive_tome_view_next(struct archive_tome_view *view, struct archive_entry *out_entry)
{
    struct archive_entry entry = {.index = view->index, .revision = view->revision};

    if (view->index == view->end || (view->index >= view->packed_end && !find_run(view)) ||
        run_unpack(&view->packed, &entry.entry) != ERR_OK) {
        return false;
    }
    if (entry.entry.type == ENTRY_COMMAND) {
        bool is_valid = view->omits_hashes && entry.entry.body.size > 0; /* Its encoder checked. */

        if (!(is_valid && peek_operations(entry.entry.header, &entry.operations)) &&
            entry_header_operations(entry.entry.header, &entry.operations) != ERR_OK) {
            return false;
        }
        entry.is_purged = entry.entry.body.size == 0; /* A whole one has its salt. */
    }
    if (view->omits_hashes && entry_columns_omits_hash(&entry.entry)) {
        entry.lacks_body_hash = view->leaves_chain;
        if (!entry.lacks_body_hash) {
            run_restore_body_hash(&entry.entry);
        }
    }
    if (!view->leaves_chain) {
        chain_step(&view->chain, &entry.entry);
        entry.chain = view->chain;
    }
    view->revision += entry.operations;
    view->index++;
    *out_entry = entry;
    return true;
}
