/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internal state of the write-ahead log. It writes to a set of reusable files, called slots.
 *
 * Owner    journal.c; only it and journal_scrub.c include this.
 */
#ifndef LOG_JOURNAL_IMPL_H
#define LOG_JOURNAL_IMPL_H

#include <xxhash.h>

#include "log/journal.h"

/* A vectored write needs two parts per batch of entries (header and data), and one for padding. */
#define BATCH_RUNS_MAX ((ENV_PARTS_MAX - 1) / 2)

struct batch {
    struct bytes parts[ENV_PARTS_MAX];
    size_t parts_count;
    /* The headers of the record and of its first item. */
    uint8_t head[JOURNAL_RECORD_HEAD + JOURNAL_ITEM_HEAD];
    uint8_t items[BATCH_RUNS_MAX][JOURNAL_ITEM_HEAD]; /* Headers of the other items. */
    uint32_t count; /* The number of items, each a batch of entries. */
    uint64_t payload_size;
    uint64_t last_index; /* Of the last item's last entry. */
    uint64_t last_term;
    uint64_t room; /* Bytes available in the target file; 0 before the first item. */
    bool is_next_slot;
    uint64_t term;
    uint64_t voted_for;

    /* Valid from when the batch gets its position until its write completes. */
    int slot;
    bool must_make;
    struct journal_position position;
    uint64_t checksum;
};

struct journal {
    struct env *env;
    char *dir;
    struct journal_slot slots[JOURNAL_SLOTS_MAX];
    uint32_t slots_max;
    uint64_t slot_size;
    uint64_t id;
    bool is_read_only;

    struct journal_position head; /* The position of the next record. */
    struct journal_position last; /* The position of the last durable record. */
    bool is_last_bare;            /* The last record holds no entries. */
    struct journal_position from; /* Replay would start here. */
    uint32_t slot_at;             /* The file that receives the next record. */
    uint64_t term;
    uint64_t voted_for;

    bool is_cramped;       /* The last attempt to create a file failed. */
    uint64_t slot_records; /* Records in the previous file; 0 if unknown. */
    uint64_t planned_rest; /* Bytes left in the last file that has reservations. */
    uint32_t planned_free; /* Files that are still free after all reservations. */

    bool is_stale[JOURNAL_SLOTS_MAX]; /* The file may still hold redacted data. */

    XXH3_state_t *hash;
    struct batch batch;
};

#endif
