/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replay of a journal: from a known place, record by record, to the first one that fails its
 * check.
 *
 * That end is the normal one after a crash. It is told apart from damage by what lies behind it: a
 * record is written only once the one before it is on stable storage, so a later record proves
 * that the failing one had been whole.
 *
 * Owner    the journal, while it is being opened.
 * Thread   that of the opening; blocking.
 * Limit    one record in memory, and what the callback keeps.
 */
#ifndef LOG_JOURNAL_REPLAY_H
#define LOG_JOURNAL_REPLAY_H

#include "log/archive.h"
#include "log/journal_slot.h"
#include "log/run.h"

/* A run that was found, with the place of the record that holds it. Takes a reference where it
 * keeps the run. */
typedef enum err (*journal_run_fn)(
    void *data, const struct journal_position *position, struct run *run);

/* Where the journal ends. */
struct journal_end {
    uint64_t sequence; /* Of the last valid record; 0 if there is none. */
    uint32_t slot;     /* The file and offset of the failed record, or of the next write. */
    uint64_t offset;
    /* A record follows that fails its check. It is either unfinished or damaged. */
    bool has_failed_record;
    bool has_header; /* Its header is valid. */
    struct journal_record_head header;
};

/* Called after the last run, before a failed record is overwritten. An error ends the replay. */
typedef enum err (*journal_end_fn)(void *data, const struct journal_end *end, struct error *error);

struct journal_replay {
    const char *dir; /* For messages. */
    struct journal_slot *slots;
    uint32_t slots_max;
    uint64_t slot_size;
    uint64_t journal_id;
    bool is_read_only;
    uint64_t first_sequence; /* As in struct journal_options. */
    journal_end_fn on_end;   /* May be NULL. */

    /* In: where to begin, all zero in a fresh journal. Out: the place for the next record. */
    struct journal_position next;

    /* Out. */
    bool has_record; /* Whether any was found; the rest is zero otherwise. */
    struct journal_position last;
    uint64_t term;
    uint64_t voted_for;
};

/* ERR_CORRUPT: `error` says where. Other codes come from the disk or from `on_run`. */
MUST_USE enum err journal_replay_run(
    struct journal_replay *replay, journal_run_fn on_run, void *data, struct error *error);

#endif
