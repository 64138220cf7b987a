/* SPDX-License-Identifier: Apache-2.0 */
#include "log/journal_record.h"

#include <xxhash.h>

#define SLOT_MAGIC 0x534a4b52u   /* "RKJS" */
#define RECORD_MAGIC 0x524a4b52u /* "RKJR" */
#define JOURNAL_FORMAT 1

/* Offsets in a slot's head. */
enum {
    SLOT_MAGIC_AT = 0,
    SLOT_FORMAT_AT = 4,
    SLOT_ID_AT = 8,
    SLOT_NUMBER_AT = 16,
    SLOT_MAX_AT = 20,
    SLOT_SIZE_AT = 24,
    SLOT_ZERO_AT = 32,
    SLOT_CHECKSUM_AT = 40,
    SLOT_END = 48
};

/* Offsets in a record's head. */
enum {
    RECORD_MAGIC_AT = 0,
    RECORD_ITEMS_AT = 4,
    RECORD_ID_AT = 8,
    RECORD_SEQUENCE_AT = 16,
    RECORD_PREVIOUS_AT = 24,
    RECORD_TERM_AT = 32,
    RECORD_VOTED_AT = 40,
    RECORD_SIZE_AT = 48,
    RECORD_TERM_LAG_AT = 52,
    RECORD_PAYLOAD_CHECKSUM_AT = 56,
    RECORD_LAST_INDEX_AT = 64,
    RECORD_CHECKSUM_AT = 72,
    RECORD_END = 80
};

_Static_assert(SLOT_END == JOURNAL_SLOT_HEAD, "the layout and its size are one");
_Static_assert(RECORD_END == JOURNAL_RECORD_HEAD, "the layout and its size are one");

void journal_slot_head_encode(const struct journal_slot_head *head, uint8_t out[JOURNAL_SLOT_HEAD])
{
    memset(out, 0, JOURNAL_SLOT_HEAD);
    bytes_put_u32(out + SLOT_MAGIC_AT, SLOT_MAGIC);
    bytes_put_u32(out + SLOT_FORMAT_AT, JOURNAL_FORMAT);
    bytes_put_u64(out + SLOT_ID_AT, head->journal_id);
    bytes_put_u32(out + SLOT_NUMBER_AT, head->number);
    bytes_put_u32(out + SLOT_MAX_AT, head->slots_max);
    bytes_put_u64(out + SLOT_SIZE_AT, head->slot_size);
    bytes_put_u64(out + SLOT_CHECKSUM_AT, XXH3_64bits(out, SLOT_CHECKSUM_AT));
}

enum err journal_slot_head_decode(
    const uint8_t bytes[JOURNAL_SLOT_HEAD], struct journal_slot_head *out_head)
{
    if (bytes_get_u32(bytes + SLOT_MAGIC_AT) != SLOT_MAGIC ||
        bytes_get_u64(bytes + SLOT_CHECKSUM_AT) != XXH3_64bits(bytes, SLOT_CHECKSUM_AT)) {
        return ERR_CORRUPT;
    }
    if (bytes_get_u32(bytes + SLOT_FORMAT_AT) != JOURNAL_FORMAT) {
        return ERR_VERSION;
    }
    *out_head = (struct journal_slot_head){
        .journal_id = bytes_get_u64(bytes + SLOT_ID_AT),
        .number = bytes_get_u32(bytes + SLOT_NUMBER_AT),
        .slots_max = bytes_get_u32(bytes + SLOT_MAX_AT),
        .slot_size = bytes_get_u64(bytes + SLOT_SIZE_AT),
    };
    return ERR_OK;
}

uint64_t journal_record_head_encode(
    const struct journal_record_head *head, uint8_t out[JOURNAL_RECORD_HEAD])
{
    uint64_t checksum;

    memset(out, 0, JOURNAL_RECORD_HEAD);
    bytes_put_u32(out + RECORD_MAGIC_AT, RECORD_MAGIC);
    bytes_put_u32(out + RECORD_ITEMS_AT, head->items);
    bytes_put_u64(out + RECORD_ID_AT, head->journal_id);
    bytes_put_u64(out + RECORD_SEQUENCE_AT, head->sequence);
    bytes_put_u64(out + RECORD_PREVIOUS_AT, head->previous);
    bytes_put_u64(out + RECORD_TERM_AT, head->term);
    bytes_put_u64(out + RECORD_VOTED_AT, head->voted_for);
    bytes_put_u32(out + RECORD_SIZE_AT, head->payload_size);
    bytes_put_u64(out + RECORD_PAYLOAD_CHECKSUM_AT, head->payload_checksum);
    bytes_put_u32(out + RECORD_TERM_LAG_AT, head->term_lag);
    bytes_put_u64(out + RECORD_LAST_INDEX_AT, head->last_index);
    checksum = XXH3_64bits(out, RECORD_CHECKSUM_AT);
    bytes_put_u64(out + RECORD_CHECKSUM_AT, checksum);
    return checksum;
}

bool journal_record_head_decode(const uint8_t bytes[JOURNAL_RECORD_HEAD], uint64_t journal_id,
    struct journal_record_head *out_head, uint64_t *out_checksum)
{
    uint64_t checksum = bytes_get_u64(bytes + RECORD_CHECKSUM_AT);

    if (bytes_get_u32(bytes + RECORD_MAGIC_AT) != RECORD_MAGIC ||
        bytes_get_u64(bytes + RECORD_ID_AT) != journal_id ||
        checksum != XXH3_64bits(bytes, RECORD_CHECKSUM_AT)) {
        return false;
    }
    *out_head = (struct journal_record_head){
        .journal_id = journal_id,
        .sequence = bytes_get_u64(bytes + RECORD_SEQUENCE_AT),
        .previous = bytes_get_u64(bytes + RECORD_PREVIOUS_AT),
        .term = bytes_get_u64(bytes + RECORD_TERM_AT),
        .voted_for = bytes_get_u64(bytes + RECORD_VOTED_AT),
        .items = bytes_get_u32(bytes + RECORD_ITEMS_AT),
        .payload_size = bytes_get_u32(bytes + RECORD_SIZE_AT),
        .payload_checksum = bytes_get_u64(bytes + RECORD_PAYLOAD_CHECKSUM_AT),
        .term_lag = bytes_get_u32(bytes + RECORD_TERM_LAG_AT),
        .last_index = bytes_get_u64(bytes + RECORD_LAST_INDEX_AT),
    };
    *out_checksum = checksum;
    return true;
}

bool journal_record_head_resembles(const uint8_t bytes[JOURNAL_RECORD_HEAD], uint64_t journal_id,
    uint64_t sequence, uint64_t previous)
{
    return (previous != 0 && bytes_get_u64(bytes + RECORD_PREVIOUS_AT) == previous) ||
           (bytes_get_u64(bytes + RECORD_ID_AT) == journal_id &&
               bytes_get_u64(bytes + RECORD_SEQUENCE_AT) == sequence);
}

uint64_t journal_record_head_sequence(const uint8_t bytes[JOURNAL_RECORD_HEAD])
{
    struct journal_record_head head;
    uint64_t checksum;

    return journal_record_head_decode(bytes, bytes_get_u64(bytes + RECORD_ID_AT), &head, &checksum)
               ? head.sequence
               : 0;
}

void journal_item_head_encode(const struct journal_item_head *head, uint8_t out[JOURNAL_ITEM_HEAD])
{
    bytes_put_u32(out, head->size);
    bytes_put_u32(out + 4, head->count);
    bytes_put_u64(out + 8, head->first_index);
}

void journal_item_head_decode(
    const uint8_t bytes[JOURNAL_ITEM_HEAD], struct journal_item_head *out_head)
{
    *out_head = (struct journal_item_head){
        .size = bytes_get_u32(bytes),
        .count = bytes_get_u32(bytes + 4),
        .first_index = bytes_get_u64(bytes + 8),
    };
}

uint64_t journal_record_size(uint64_t payload_size)
{
    uint64_t size = JOURNAL_RECORD_HEAD + payload_size;

    return (size + JOURNAL_BLOCK - 1) / JOURNAL_BLOCK * JOURNAL_BLOCK;
}

uint64_t journal_checksum(struct bytes bytes)
{
    return XXH3_64bits(bytes.base, bytes.size);
}
