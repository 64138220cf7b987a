/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads everything in an archive, in bounded steps, to find damage while another copy exists: the
 * entries, the Raft snapshot, and then the other tables.
 *
 * Owner    the caller's storage. A zeroed scrubber starts a pass.
 * Thread   the store's reader worker, or its archive worker if scrubber_writes().
 */
#ifndef LOG_REPAIR_SCRUBBER_H
#define LOG_REPAIR_SCRUBBER_H

#include "log/archive.h"

#define SCRUBBER_STEP (1u << 20) /* Bytes per step, about. */

/* Starts `tables.repaired` for the one record that cannot be computed again. */
#define SCRUBBER_BASE "the oldest historical snapshot"

enum scrubber_phase { SCRUB_START, SCRUB_ENTRIES, SCRUB_IMAGE, SCRUB_TABLES, SCRUB_DONE };

enum scrubber_finding {
    SCRUB_FOUND_NOTHING,
    SCRUB_FOUND_ENTRIES, /* See `damage`. */
    SCRUB_FOUND_IMAGE,   /* The Raft snapshot is damaged. */
    SCRUB_FOUND_RECORD   /* Another record was damaged, and is gone: see `tables.repaired`. */
};

/* Consecutive entries that cannot be read. */
struct damaged_range {
    uint64_t first, last;
    /* Verifies their replacement. It describes the entry after `last`, or the one after that: the
     * archive stores the chain value after an entry, not before it. */
    struct archive_floor anchor;
};

struct scrubber {
    enum scrubber_phase phase;
    uint64_t floor; /* The oldest entry at the start of the pass. */
    uint64_t next;  /* The next entry, or the next byte of the Raft snapshot. */
    uint64_t last;  /* The pass ends after this entry. */
    bool is_inside_damage;
    struct archive_image image;
    struct archive_scrub tables;

    /* The results of the last step. */
    size_t size;
    enum scrubber_finding finding;
    struct damaged_range damage;
};

/* Read all parts of the historical snapshot at entry `index`. ERR_CORRUPT. */
MUST_USE enum err scrubber_check_snapshot(
    const struct archive_ops *ops, struct archive *archive, uint64_t index);

bool scrubber_writes(const struct scrubber *scrubber);

/* ERR_CORRUPT: the damage cannot be repaired in place. */
MUST_USE enum err scrubber_step(
    struct scrubber *scrubber, const struct archive_ops *ops, struct archive *archive);

#endif
