/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internal declarations of the libraft wrapper. No other component includes this or <raft.h>.
 *
 * The parts are:
 *   consensus.c          the input queue, updates, membership and snapshots
 *   consensus_start.c    libraft's allocator, configuration and startup
 *   consensus_message.c  messages from and to other servers
 *   consensus_time.c     election timers
 *
 * Owner    consensus.c allocates and frees the struct.
 * Thread   loop thread.
 */
#ifndef LOG_CONSENSUS_IMPL_H
#define LOG_CONSENSUS_IMPL_H

#include <raft.h>

#include "log/consensus.h"
#include "log/repair/vote_guard.h"

/* A libraft event, together with the data that it points to. */
struct input {
    struct list link;
    struct raft_event event;
    struct raft_message message; /* Only for RAFT_RECEIVE. */
    struct run *run;             /* The entries in it, if any. */
    bool is_quiet;               /* Do not send a reply. */
    bool is_conditional;         /* A vote that is granted in reply is conditional. */
    bool is_passive;             /* This server must not make itself leader. */
};

/* A snapshot that libraft has asked us to send to a follower. */
struct snapshot_request {
    uint64_t id;
    uint64_t index; /* The snapshot's index; 0 marks an unused element. */
};

struct consensus {
    struct env *env;
    struct store *store;
    struct replica_options options;
    struct consensus_callbacks callbacks;
    void *data;
    struct raft raft;
    bool is_initialized; /* raft_init() succeeded, so raft_close() is needed. */
    bool is_stopped;

    bool is_stepping;    /* An input is being processed. */
    struct list inputs;  /* Inputs that were queued while is_stepping. */
    uint64_t waiting;    /* The number of entries in queued submissions. */
    bool is_term_opened; /* We raised the term ourselves; the next update must persist it. */

    /* The state of the input being processed. */
    struct raft_update update;
    unsigned messages_taken;
    bool is_quiet;
    bool is_conditional;
    struct raft_entry *entries;
    size_t entries_capacity;
    size_t loaded; /* The number of entries that consensus_load() has added. */

    /* Copies of libraft's memberships, and the indexes at which they were taken. */
    struct members members;
    struct members members_committed;
    uint64_t uncommitted_index;
    uint64_t committed_index;
    bool is_members_stale; /* A membership entry was written since the copy. */

    struct raft_snapshot_metadata image; /* Returned to libraft once the snapshot is installed. */
    struct snapshot_request snapshot_requests[PEERS_MAX];

    struct vote_guard guard;
    /* Per member: rejections of entries that it had acknowledged, since its last success. */
    uint8_t regressions[PEERS_MAX];

    uint64_t turn_time;   /* When consensus_listen() last ran, on libraft's clock. */
    uint64_t listened_ms; /* Time since the election timer started, excluding stalls. */
    uint64_t gone_ms;     /* When to start an election because the leader exited, or 0. */
    struct consensus_timeouts timeouts;
    uint64_t timer_start;      /* libraft's, after the last input. */
    bool is_timing_leader;     /* A leader was known when the timer started. */
    uint32_t jitter;           /* The random part of the timeout, as a fraction of 2^32. */
    unsigned failed_elections; /* Since a leader was known. */
    bool is_degraded;
};

/* -- consensus.c -- */

/* The current time on libraft's clock, in milliseconds. */
uint64_t consensus_now(const struct consensus *consensus);
/* The only way into raft_step(), which must not be re-entered. An input submitted while another is
 * being processed is queued, and ERR_OK is returned. */
enum err consensus_step(struct consensus *consensus, struct input *input);
/* Decode a membership into libraft's form. ERR_CORRUPT if it is malformed. */
MUST_USE enum err consensus_decode_members(struct bytes encoded, struct raft_configuration *out);
MUST_USE enum err consensus_reserve_entries(struct consensus *consensus, size_t count);

/* Whether this server has lost entries that other voters may have. Its log may then end at an old
 * membership in which it was the only voter. */
bool consensus_needs_peers(const struct consensus *consensus);

/* -- consensus_start.c -- */

/* Convert an entry to libraft's form, without copying its body. */
struct raft_entry consensus_entry(const struct entry *entry);

#endif
