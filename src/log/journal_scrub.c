/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Zeroes the write-ahead log files that may hold redacted data. Only free files are overwritten, so
 * no needed record is lost. They are overwritten in place, because a full disk could prevent
 * recreating them.
 */
#include "log/journal_impl.h"

#include <stdlib.h>

#include "base/try.h"

enum { ZEROS_SIZE = 1 << 20 };

void journal_scrub_begin(struct journal *journal)
{
    for (uint32_t i = 0; i < journal->slots_max; i++) {
        journal->is_stale[i] = journal->is_stale[i] ||
                               journal->slots[i].phase == JOURNAL_SLOT_USED ||
                               journal->slots[i].phase == JOURNAL_SLOT_FREE;
    }
}

bool journal_scrub_is_done(const struct journal *journal)
{
    for (uint32_t i = 0; i < journal->slots_max; i++) {
        if (journal->is_stale[i]) {
            return false;
        }
    }
    return true;
}

int journal_scrub_wanted(struct journal *journal, bool is_writing)
{
    for (int i = 0; i < (int)journal->slots_max; i++) {
        struct journal_slot *slot = &journal->slots[i];

        /* A file counts as free until its first write completes, so skip the one being written. */
        if (journal->is_stale[i] && slot->phase == JOURNAL_SLOT_FREE &&
            !(is_writing && journal->batch.slot == i)) {
            slot->phase = JOURNAL_SLOT_MAKING;
            slot->sequence_first = 0;
            return i;
        }
    }
    return -1;
}

enum err journal_scrub_slot(struct journal *journal, int number)
{
    struct env_file *file = journal->slots[number].file;
    uint8_t *zeros = calloc(1, ZEROS_SIZE);
    enum err err = zeros != NULL ? ERR_OK : ERR_NO_MEMORY;

    for (uint64_t at = JOURNAL_BLOCK; err == ERR_OK && at < journal->slot_size; at += ZEROS_SIZE) {
        uint64_t left = journal->slot_size - at;
        const struct bytes part = bytes_of(zeros, left < ZEROS_SIZE ? (size_t)left : ZEROS_SIZE);

        err = env_file_write(file, at, &part, 1);
    }
    free(zeros);
    TRY(err);
    return env_file_sync(file);
}

void journal_scrub_slot_done(struct journal *journal, int number, enum err result)
{
    journal->slots[number].phase = JOURNAL_SLOT_FREE;
    journal->is_stale[number] = result != ERR_OK;
}

bool journal_scrub_leave_slot(struct journal *journal)
{
    bool has_next = false;

    for (uint32_t i = 0; i < journal->slots_max; i++) {
        if (journal->slots[i].phase == JOURNAL_SLOT_FREE && journal->is_stale[i]) {
            return false; /* The next record could go to a file that is not zeroed yet. */
        }
        has_next = has_next || journal->slots[i].phase == JOURNAL_SLOT_FREE;
    }
    /* The last free file is reserved for terms and votes. */
    if (!journal->is_stale[journal->slot_at] || !has_next || journal->planned_free < 2) {
        return false;
    }
    journal->head.offset = (journal->slot_at + 1) * journal->slot_size;
    journal_reserve_reset(journal);
    return true;
}
