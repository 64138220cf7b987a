/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The bytes of the journal: the head of a slot file, the head of a record, the heads of its items.
 *
 * All numbers are little-endian. Layout and reasons: docs/internals/formats/journal.md.
 *
 * Thread   any: pure functions.
 * Promise  decoding reads no byte beyond the fixed sizes below and believes nothing before its
 *          checksum has been compared.
 */
#ifndef LOG_JOURNAL_RECORD_H
#define LOG_JOURNAL_RECORD_H

#include "base/bytes.h"
#include "base/err.h"

#define JOURNAL_BLOCK 4096 /* Records begin and end at multiples of this many bytes. */
#define JOURNAL_SLOT_HEAD 48
#define JOURNAL_RECORD_HEAD 80
#define JOURNAL_ITEM_HEAD 16

/* What a slot file begins with; its first block holds nothing else. */
struct journal_slot_head {
    uint64_t journal_id; /* Chosen at random when the journal was made. */
    uint32_t number;     /* Of this slot, from 0. */
    uint32_t slots_max;  /* How many the journal may have. */
    uint64_t slot_size;  /* Bytes of each slot file, a multiple of JOURNAL_BLOCK. */
};

void journal_slot_head_encode(const struct journal_slot_head *head, uint8_t out[JOURNAL_SLOT_HEAD]);

/* ERR_CORRUPT, ERR_VERSION. */
MUST_USE enum err journal_slot_head_decode(
    const uint8_t bytes[JOURNAL_SLOT_HEAD], struct journal_slot_head *out_head);

/* What a record begins with. Its checksum covers all of it, and so the payload, the record before
 * it and by that the whole chain. */
struct journal_record_head {
    uint64_t journal_id;
    uint64_t sequence; /* 1 for the first record of the journal. */
    uint64_t previous; /* Checksum of the record before; 0 for the first one. */
    uint64_t term;     /* As of this record, whether it changed them or not. */
    uint64_t voted_for;
    uint32_t items;        /* Runs in the payload. */
    uint32_t payload_size; /* Bytes of items with their heads, without padding. */
    uint64_t payload_checksum;
    uint64_t last_index; /* Of its last entry; 0 without entries, and before version 0.6.0. */
    uint32_t term_lag;   /* That entry's term is at least this much below `term`. */
};

/* Returns the record's checksum. */
uint64_t journal_record_head_encode(
    const struct journal_record_head *head, uint8_t out[JOURNAL_RECORD_HEAD]);

/* False where the bytes are no record of this journal. */
bool journal_record_head_decode(const uint8_t bytes[JOURNAL_RECORD_HEAD], uint64_t journal_id,
    struct journal_record_head *out_head, uint64_t *out_checksum);

/* Whether bytes that do not decode were the header of record `sequence` before they were damaged.
 * `previous` is the checksum of the record before it. */
bool journal_record_head_resembles(const uint8_t bytes[JOURNAL_RECORD_HEAD], uint64_t journal_id,
    uint64_t sequence, uint64_t previous);

/* The sequence number of a valid record header of any journal; 0 for other bytes. */
uint64_t journal_record_head_sequence(const uint8_t bytes[JOURNAL_RECORD_HEAD]);

/* What stands before a run in a record. */
struct journal_item_head {
    uint32_t size;        /* Bytes of packed entries. */
    uint32_t count;       /* Entries. */
    uint64_t first_index; /* Of the first one; everything from here on is replaced. */
};

void journal_item_head_encode(const struct journal_item_head *head, uint8_t out[JOURNAL_ITEM_HEAD]);
void journal_item_head_decode(
    const uint8_t bytes[JOURNAL_ITEM_HEAD], struct journal_item_head *out_head);

/* Bytes that a record with this payload takes, padding included. */
uint64_t journal_record_size(uint64_t payload_size);

/* Checksum of a payload that lies in one piece. */
uint64_t journal_checksum(struct bytes bytes);

#endif
