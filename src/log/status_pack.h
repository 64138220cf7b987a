/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a server says of itself: its replica's figures and those of its store, as they travel in the
 * reply to STATUS (docs/internals/formats/client.md).
 *
 * Thread   any: pure functions.
 * Limit    PEERS_MAX members.
 */
#ifndef LOG_STATUS_PACK_H
#define LOG_STATUS_PACK_H

#include "base/memory_user.h"
#include "log/replica.h"
#include "log/reserve/replica_reserve.h"

/* Whoever keeps this server's checkpoints outside of the cluster. */
enum status_witness_state {
    STATUS_WITNESS_NONE,    /* There is nobody. */
    STATUS_WITNESS_WAITING, /* Nothing was handed out since the start. */
    STATUS_WITNESS_GOOD,
    STATUS_WITNESS_AWAY,       /* It does not answer. */
    STATUS_WITNESS_CONTRADICTS /* The log does not go on from its last checkpoint. */
};

struct status_witness {
    enum status_witness_state state;
    uint64_t index; /* Last entry of the last checkpoint that it took; 0: none. */
};

enum status_backup_state {
    STATUS_BACKUP_NONE,
    STATUS_BACKUP_STANDBY,  /* It is configured, but only the leader ships. */
    STATUS_BACKUP_STARTING, /* The destination is not known to have a usable snapshot. */
    STATUS_BACKUP_OK,
    STATUS_BACKUP_FAILING
};

/* The periods within the backup's retention that it cannot restore. */
struct status_backup_gaps {
    uint64_t count;
    uint64_t first_revision, last_revision; /* What the newest one lacks. */
    uint64_t from_ms, to_ms;                /* The restorable points around it. */
};

struct status_backup {
    enum status_backup_state state;
    uint64_t index;  /* The last entry at the destination; 0: unknown. */
    uint64_t age_ms; /* Of the oldest write that cannot be restored; 0: there is none. */
    char error[ERROR_TEXT_MAX];
    struct status_backup_gaps gaps;
};

#define STATUS_FAILURE_MAX 256

/* The delivery of audit events, for the sink that is worst off. */
struct status_audit {
    bool is_enabled;
    uint64_t index;                   /* The last entry whose events were delivered. */
    uint64_t lag_ms;                  /* Age of the oldest entry whose events were not. */
    uint64_t lost_entries;            /* Since the server started. */
    char failure[STATUS_FAILURE_MAX]; /* Why the last attempt failed; empty: it did not. */
};

struct status_controllers {
    bool is_known;                    /* The server has controllers. */
    uint32_t stalled;                 /* Keys whose reconciles have failed for a minute. */
    char example[STATUS_FAILURE_MAX]; /* One of them, with its error. */
};

/* How far back the history reaches, as of a few seconds ago. */
struct status_history {
    uint64_t oldest_revision, oldest_ms;    /* The oldest state that can be read; 0: unknown. */
    uint64_t retention_ms, retention_bytes; /* As configured. */
    bool is_cut_by_size;                    /* The size limit keeps less than that time. */
    bool has_unreadable_states; /* Of entries that are retained. Since version 0.11.0. */
};

struct status_record {
    struct replica_status replica;
    uint64_t archived_index;
    uint64_t index_first;    /* Oldest entry that can be read. */
    uint64_t snapshot_first; /* The oldest historical snapshot from there on, or 0. */
    uint64_t archive_size;
    uint64_t archive_used;
    uint64_t journal_size;
    uint64_t journal_used;
    bool is_full;     /* The disk is full. */
    bool has_reserve; /* Its reserve is not used up. */
    enum replica_admission admission;
    struct status_witness witness;
    struct status_backup backup;
    struct status_audit audit;
    struct status_controllers controllers;
    struct status_history history;
    struct memory_report memory; /* Since version 0.12.0; else zeroed. */
};

/* Append one MessagePack array. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err status_pack_encode(const struct status_record *record, struct buffer *out);

/* Further values at the end of an array are ignored, so that later versions can add some.
 * ERR_VERSION: there are fewer, as from a server before OLDEST_PEER. ERR_MALFORMED. */
MUST_USE enum err status_pack_decode(struct bytes packed, struct status_record *out_record);

/* "leader", "follower", "candidate"; static storage. */
const char *status_pack_role(enum replica_role role);

/* "none", "waiting", "good", "away", "contradicts"; static storage. */
const char *status_pack_witness(enum status_witness_state state);

/* "none", "standby", "starting", "ok", "failing"; static storage. */
const char *status_pack_backup(enum status_backup_state state);

#endif
