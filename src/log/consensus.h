/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The replicated log, and its interface to libraft.
 *
 * Every write to the cluster is an entry in one Raft log. The replica (replica.h) takes proposals,
 * exchanges messages with its peers (peers.h), and applies committed entries to a state machine
 * (machine.h), which alone interprets them. The store (store.h) appends entries to a write-ahead
 * log (journal.h), and later moves committed ones to an LMDB database (archive.h). Unlike in most
 * Raft systems, a snapshot does not discard entries: they are kept as the cluster's history until
 * retention drops them. A hash chain (chain.h) and a Merkle tree (merkle.h) make tampering evident.
 *
 * This component wraps libraft's I/O-free core and works around its known bugs
 * (docs/internals/decisions/0005). Each input goes through raft_step(), and on_updated tells the
 * replica what to persist and send. Inputs that arrive meanwhile are queued. In identifiers,
 * "image" means a Raft snapshot and "run" a batch of entries. "Thesis" refers to Diego Ongaro's
 * dissertation on Raft.
 *
 * Owner    the replica; only its files include this. No other component uses libraft.
 * Thread   loop thread.
 * Limit    PEERS_MAX members. The input queue is bounded by the replica's proposals.
 * Promise  the effects of one input are carried out before the next input is processed.
 */
#ifndef LOG_CONSENSUS_H
#define LOG_CONSENSUS_H

#include "log/members.h"
#include "log/message.h"
#include "log/replica.h"

#define CONSENSUS_TICK_MS 10 /* The timer interval; well below the heartbeat interval. */

struct consensus;

/* The effects of one input, to be carried out in the order of these fields. Messages are sent last:
 * see consensus_next_message(). */
struct consensus_update {
    bool has_vote; /* Persist the term and vote before sending any message. */
    uint64_t term;
    uint64_t voted_for;
    /* Entries that replace the log from their first index on, or NULL. The callback only borrows
     * them. */
    struct run *run;
    bool has_image;    /* Install the received snapshot in place of the log. */
    bool has_members;  /* The latest or the committed membership has changed. */
    bool is_committed; /* The commit index has moved. */
};

struct consensus_message {
    uint64_t to;
    enum frame_type type;           /* FRAME_IMAGE_BEGIN means that `to` needs our snapshot. */
    struct message_append append;   /* For FRAME_APPEND; excludes the entries. */
    uint8_t head[MESSAGE_HEAD_MAX]; /* The encoded payload of other types. */
    size_t size;                    /* The number of bytes in `head`. */
};

struct consensus_callbacks {
    /* Carry out an update. Inputs submitted from this callback are queued until it returns. */
    void (*on_updated)(void *data, const struct consensus_update *update);
    /* The input queue is empty. An input submitted from this callback is processed immediately. */
    void (*on_settled)(void *data);
    /* Follower `id` no longer has entries up to `index` that it had acknowledged, and will get them
     * again. May be NULL. */
    void (*on_follower_regressed)(void *data, uint64_t id, uint64_t index);
    /* Reports a fatal error. */
    void (*on_failed)(void *data, enum err err, const char *text);
};

MUST_USE enum err consensus_create(struct env *env, const struct replica_options *options,
    struct store *store, const struct consensus_callbacks *callbacks, void *data,
    struct consensus **out_consensus);

/* Must not be called from a callback. */
void consensus_destroy(struct consensus **consensus);

/* Drop the queued inputs, and ignore all later ones. */
void consensus_stop(struct consensus *consensus);

/* -- Starting -------------------------------------------------------------------------------- */

/* Load the next stored entry after the snapshot. Only terms and membership entries are read; the
 * body of a membership entry must stay valid until consensus_start() returns. ERR_NO_MEMORY,
 * ERR_CORRUPT. */
MUST_USE enum err consensus_load(struct consensus *consensus, const struct entry *entry);

/* Start Raft with the loaded entries and the persisted term and vote. `image` and `members`
 * describe the snapshot; there is none if its index is 0. ERR_VERSION, ERR_CORRUPT. */
MUST_USE enum err consensus_start(struct consensus *consensus, uint64_t term, uint64_t voted_for,
    const struct archive_image *image, struct bytes members, struct error *error);

/* Call right after the start, to mark the archived entries up to `index` as committed. */
void consensus_settle(struct consensus *consensus, uint64_t index);

/* -- Inputs ---------------------------------------------------------------------------------- */

/* Append entries as leader, and set the first index of `run` to consensus_next_index(). A
 * membership entry must be alone in its batch (I-11). ERR_NOT_LEADER; ERR_BUSY if another
 * membership change is in progress; ERR_NO_MEMORY. Queued entries are dropped if leadership is lost
 * first. */
MUST_USE enum err consensus_submit(struct consensus *consensus, struct run *run);

/* Report that the entries up to `index` are on disk. */
void consensus_written(struct consensus *consensus, uint64_t index);

/* Handle an AppendEntries message from server `id`. `run` is NULL for a heartbeat. It must not
 * start with entries that are already applied, and only its first entry may be a membership change.
 * `is_quiet` suppresses the reply. */
void consensus_receive_append(struct consensus *consensus, uint64_t id,
    const struct message_append *append, struct run *run, bool is_quiet);

/* Handle an APPEND_RESULT, VOTE, VOTE_RESULT or TIMEOUT_NOW message from server `id`. */
void consensus_receive(
    struct consensus *consensus, uint64_t id, enum frame_type type, struct bytes payload);

/* Report that the membership `encoded`, from the entry at `index` or a snapshot, is committed. */
void consensus_commit_members(struct consensus *consensus, uint64_t index, struct bytes encoded);

/* Transfer leadership to server `id`, or to any voter if it is 0. ERR_NOT_FOUND, ERR_NOT_LEADER. */
MUST_USE enum err consensus_transfer(struct consensus *consensus, uint64_t id);

/* On the leader: become a follower, as after losing contact with the majority. */
void consensus_step_down(struct consensus *consensus);

/* -- Snapshots --------------------------------------------------------------------------------- */

/* Report that a local snapshot was stored, so that libraft can forget entries well before it.
 * ERR_CORRUPT if `members` cannot be decoded. */
MUST_USE enum err consensus_note_image(
    struct consensus *consensus, const struct archive_image *image, struct bytes members);

/* Report that the leader `id` of `term` has sent a complete snapshot. If this server needs it, an
 * update with `has_image` follows. */
void consensus_receive_image(struct consensus *consensus, uint64_t id, uint64_t term,
    const struct archive_image *image, struct bytes members);

/* Report that the received snapshot has been installed. */
void consensus_image_installed(struct consensus *consensus);

/* -- Catching up ----------------------------------------------------------------------------- */

enum consensus_progress {
    CONSENSUS_BEHIND,
    CONSENSUS_STALLED,   /* libraft has aborted the catch-up. */
    CONSENSUS_CAUGHT_UP, /* The learner may be promoted to voter. */
    CONSENSUS_UNKNOWN,   /* It is not a member, or this server is not the leader. */
};

/* Start or resume tracking a learner's catch-up. Membership changes are refused meanwhile. */
void consensus_watch(struct consensus *consensus, uint64_t id);
void consensus_unwatch(struct consensus *consensus);
enum consensus_progress consensus_progress(const struct consensus *consensus, uint64_t id);

/* -- Time ------------------------------------------------------------------------------------ */

/* Each timeout is randomized up to twice its value, except for the first. */
struct consensus_timeouts {
    uint32_t leader_ms; /* Silence after which a leader is replaced, or steps down. */
    uint32_t leader_spread_ms;
    uint32_t pre_vote_ms; /* Until a pre-vote is repeated. */
    uint32_t vote_ms;     /* Until an election has failed. Failures extend it. */
    uint32_t rtt_ms;      /* To the nearest majority. */
};

/* Only without the option `election_ms`, which fixes all timeouts. */
void consensus_set_timeouts(struct consensus *consensus, const struct consensus_timeouts *timeouts);
/* A degraded server stands for election only if no other one wins. */
void consensus_set_degraded(struct consensus *consensus, bool is_degraded);
/* Count a sign of life of the leader, or of one of our followers, as a heartbeat or its reply. */
void consensus_note_contact(struct consensus *consensus, uint64_t id);
void consensus_restart_timer(struct consensus *consensus);

/* Call in each loop iteration, before consensus_tick(). It records for how much of the elapsed time
 * this server was able to receive messages. */
void consensus_listen(struct consensus *consensus);
void consensus_tick(struct consensus *consensus);
/* Milliseconds until a tick has something to do. */
uint64_t consensus_wait_ms(const struct consensus *consensus);
/* Report that the leader's process has exited, so that an election starts before the timeout. */
void consensus_leader_gone(struct consensus *consensus);

/* -- State ------------------------------------------------------------------------------------- */

enum replica_role consensus_role(const struct consensus *consensus);
uint64_t consensus_term(const struct consensus *consensus);
uint64_t consensus_leader(const struct consensus *consensus); /* 0 if the leader is unknown. */

/* Get the next outgoing message, or return false. Only valid inside on_updated. */
bool consensus_next_message(struct consensus *consensus, struct consensus_message *out_message);

uint64_t consensus_last_index(const struct consensus *consensus);
/* The index that the next submitted entry will get, counting queued submissions. */
uint64_t consensus_next_index(const struct consensus *consensus);
uint64_t consensus_stored_index(const struct consensus *consensus);
uint64_t consensus_commit_index(const struct consensus *consensus);
/* The last index that may be applied: it is both committed and on the local disk (I-04). */
uint64_t consensus_ready_index(const struct consensus *consensus);
/* Whether this server is a follower, and has accepted a message of the current term's leader. */
bool consensus_has_matched(const struct consensus *consensus);
/* A follower's Raft match index, or 0 if this server is not the leader. */
uint64_t consensus_match_index(const struct consensus *consensus, uint64_t id);

/* The latest membership, which may be uncommitted, and the latest committed one. */
const struct members *consensus_members(const struct consensus *consensus);
const struct members *consensus_members_committed(const struct consensus *consensus);
/* Whether the latest membership change is still uncommitted. */
bool consensus_is_changing(const struct consensus *consensus);
/* Whether leadership is being handed over: nothing can be submitted. */
bool consensus_is_transferring(const struct consensus *consensus);
/* Whether a snapshot is being installed. Nothing else may be written meanwhile. */
bool consensus_is_installing(const struct consensus *consensus);

#endif
