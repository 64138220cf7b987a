/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The replica's part in repairing its store (docs/internals/decisions/0220-repair.md): it runs the
 * background scrub, has damaged entries fetched, and notices when a repair is complete.
 *
 * Owner    the replica; only its files include this.
 * Thread   loop thread.
 */
#ifndef LOG_REPLICA_REPAIR_H
#define LOG_REPLICA_REPAIR_H

#include "log/repair/scrubber.h"
#include "log/replica.h"

enum repair_phase {
    REPAIR_RESTING,
    REPAIR_SCRUBBING, /* A step of the scrub is on a worker. */
    REPAIR_WAITING,   /* For the history fetcher to become free. */
    REPAIR_FETCHING,
    REPAIR_REMOVING /* The files that were set aside are being deleted. */
};

struct repair {
    enum repair_phase phase;
    struct store_job job;
    struct scrubber pass;
    struct scrubber probe;    /* Examines an entry that a read has found damaged. */
    struct scrubber *current; /* One of the two. */
    uint64_t due_ms, probe_due_ms, pass_begun_ms;

    /* The bounds of the damage that could not be repaired; 0 if there is none. */
    uint64_t unrepaired_first, unrepaired_last;
    bool has_pass_failed; /* It was found again in this pass. */
    bool needs_rebuild;   /* The archive cannot be repaired in place. */

    bool is_start_reported, is_stall_reported;
    uint64_t stall_report_ms, remove_due_ms;
    uint64_t verified_passes; /* After so many, the replacement of set-aside files has been read. */
    uint64_t matched_term; /* The term whose leader was first heard with commit index `target`. */
    uint64_t target;
    uint64_t damages, repairs, passes, bytes;
};

void replica_repair_tick(struct replica *replica, uint64_t now_ms);

/* The outcome of replica_history_repair(). */
void replica_repair_note_fetched(struct replica *replica, enum err result);

/* Whether the server had older entries before its files were set aside. */
bool replica_repair_needs_history(const struct replica *replica);

/* The Raft snapshot is damaged; a new one has been stored. */
void replica_repair_replace_image(struct replica *replica);
void replica_repair_note_image(struct replica *replica);

/* As consensus_callbacks.on_follower_regressed. */
void replica_repair_note_regression(void *data, uint64_t id, uint64_t index);

struct replica_repair_status replica_repair_status(const struct replica *replica);

#endif
