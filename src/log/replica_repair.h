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

    bool wants_search, is_searching;        /* The probe retries that damage, and snapshots wait. */
    bool wants_verify, is_verifying;        /* The probe reads all entries, and snapshots wait. */
    bool is_base_damaged, was_base_damaged; /* The oldest snapshot, in this pass and the last. */

    /* The repair of entries that the start has to replay. */
    bool is_starting;
    bool has_heard, had_heard; /* From a server that runs Raft: by now, and before this attempt. */
    uint64_t start_index;      /* From which the replay last failed; 0 if it never did. */

    bool is_start_reported, is_stall_reported;
    uint64_t stall_report_ms, remove_due_ms;
    uint32_t remove_failures;
    uint64_t verified_passes; /* After so many, the replacement of set-aside files has been read. */
    uint64_t matched_term; /* The term whose leader was first heard with commit index `target`. */
    uint64_t target;
    uint64_t damages, repairs, passes, bytes;
};

void replica_repair_tick(struct replica *replica, uint64_t now_ms);

/* The start cannot read the next entries. Begin to fetch them from the peers. False if that is
 * impossible, or did not help before. The tick returns true when the attempt has ended. */
bool replica_repair_begin_start(struct replica *replica);
bool replica_repair_tick_start(struct replica *replica, uint64_t now_ms);

/* Connect to the members that the archive knows, before Raft runs (replica_send.c). */
MUST_USE enum err replica_connect_archived(struct replica *replica);

/* Whether the snapshot for server `id` has to wait. It replaces that server's log, which may have
 * the last intact copy of entries that are damaged here. */
bool replica_repair_delays_image(struct replica *replica, uint64_t id);

/* Server `id` has reported where its log ends, and whether it matches ours. */
void replica_repair_note_progress(
    struct replica *replica, uint64_t id, uint64_t last, bool is_matching);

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
