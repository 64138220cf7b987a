/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Consensus: libraft's pure core behind the guards that it needs (docs/internals/decisions/0005).
 *
 *   an input ──▶ guards ──▶ raft_step() ──▶ guards ──▶ on_updated: what the replica has to do
 *      ▲                                                   │
 *      └─────── inputs given meanwhile wait here ◀─────────┘
 *
 * Owner    the replica; only its files include this. No other file knows libraft.
 * Thread   loop thread.
 * Limit    PEERS_MAX members. Inputs that wait are bounded by the proposals of the replica.
 * Promise  what one input led to is carried out before the next one is looked at.
 */
#ifndef LOG_CONSENSUS_H
#define LOG_CONSENSUS_H

#include "log/members.h"
#include "log/message.h"
#include "log/replica.h"

#define CONSENSUS_TICK_MS 10 /* Time is looked at this often: well under a heartbeat. */

struct consensus;

/* What one input led to, to be carried out in this order; the messages come last: see
 * consensus_next_message(). */
struct consensus_update {
    bool has_vote; /* To disk before any message leaves. */
    uint64_t term;
    uint64_t voted_for;
    struct run *run;   /* Entries that replace the log from its first index on; or NULL. Ours. */
    bool has_image;    /* The image that was received replaces the log. */
    bool has_members;  /* Who there is, or what is known to be committed of it, has changed. */
    bool is_committed; /* The commit index has moved. */
};

struct consensus_message {
    uint64_t to;
    enum frame_type type;           /* IMAGE_BEGIN: `to` needs our image. */
    struct message_append append;   /* Of an APPEND, without its run. */
    uint8_t head[MESSAGE_HEAD_MAX]; /* The payload of all others, */
    size_t size;                    /* and its bytes. */
};

struct consensus_callbacks {
    /* Carry it out. Inputs given from here are taken once this has returned. */
    void (*on_updated)(void *data, const struct consensus_update *update);
    /* No input waits any more: one given from here is taken at once. */
    void (*on_settled)(void *data);
    /* Consensus cannot go on. */
    void (*on_failed)(void *data, enum err err, const char *text);
};

MUST_USE enum err consensus_create(struct env *env, const struct replica_options *options,
    struct store *store, const struct consensus_callbacks *callbacks, void *data,
    struct consensus **out_consensus);

/* Not from within a callback. */
void consensus_destroy(struct consensus **consensus);

/* Take no further input: those that wait are dropped, later ones ignored. */
void consensus_stop(struct consensus *consensus);

/* -- Starting -------------------------------------------------------------------------------- */

/* The next entry behind the image. Only terms and members are looked at; the bytes of members must
 * stay until consensus_start() has returned. ERR_NO_MEMORY. */
MUST_USE enum err consensus_load(struct consensus *consensus, const struct entry *entry);

/* Begin with what was loaded, term and vote; `image` and its `members` where its index is not 0.
 * ERR_VERSION, ERR_CORRUPT. */
MUST_USE enum err consensus_start(struct consensus *consensus, uint64_t term, uint64_t voted_for,
    const struct archive_image *image, struct bytes members, struct error *error);

/* Right after the start: entries up to `index` are archived, so they are committed. */
void consensus_settle(struct consensus *consensus, uint64_t index);

/* -- Inputs ---------------------------------------------------------------------------------- */

/* Give the entries of `run` their places, from consensus_next_index() on, which its first index
 * says. Members come alone (I-11). ERR_NOT_LEADER, ERR_BUSY: other members are not committed yet;
 * ERR_NO_MEMORY. Entries that had to wait are lost where we lead no longer. */
MUST_USE enum err consensus_submit(struct consensus *consensus, struct run *run);

/* Entries up to `index` are on disk. */
void consensus_written(struct consensus *consensus, uint64_t index);

/* Entries from server `id`, or none: its first ones were not applied here yet, and members open the
 * run. `is_quiet`: nobody waits for the answer. */
void consensus_receive_append(struct consensus *consensus, uint64_t id,
    const struct message_append *append, struct run *run, bool is_quiet);

/* APPEND_RESULT, VOTE, VOTE_RESULT or TIMEOUT_NOW from server `id`. */
void consensus_receive(
    struct consensus *consensus, uint64_t id, enum frame_type type, struct bytes payload);

/* The entry at `index`, or an image, which holds these members, is committed. */
void consensus_commit_members(struct consensus *consensus, uint64_t index, struct bytes encoded);

/* Hand leadership to server `id`, to any where it is 0. ERR_NOT_FOUND, ERR_NOT_LEADER. */
MUST_USE enum err consensus_transfer(struct consensus *consensus, uint64_t id);

/* -- Images ---------------------------------------------------------------------------------- */

/* Our own was stored: entries well before it are forgotten. ERR_CORRUPT: the members. */
MUST_USE enum err consensus_note_image(
    struct consensus *consensus, const struct archive_image *image, struct bytes members);

/* Server `id`, leading in `term`, has sent all of `image`: an update with `has_image` follows where
 * we need it. */
void consensus_receive_image(struct consensus *consensus, uint64_t id, uint64_t term,
    const struct archive_image *image, struct bytes members);

/* That image has replaced the log. */
void consensus_image_installed(struct consensus *consensus);

/* -- Catching up ----------------------------------------------------------------------------- */

enum consensus_progress {
    CONSENSUS_BEHIND,
    CONSENSUS_STALLED,   /* Libraft has given it up. */
    CONSENSUS_CAUGHT_UP, /* It may become a voter. */
    CONSENSUS_UNKNOWN,   /* It is no member, or we do not lead. */
};

/* Begin to watch a learner, or go on. No members can be submitted meanwhile. */
void consensus_watch(struct consensus *consensus, uint64_t id);
void consensus_unwatch(struct consensus *consensus);
enum consensus_progress consensus_progress(const struct consensus *consensus, uint64_t id);

/* -- Time ------------------------------------------------------------------------------------ */

/* Each turn, before the tick: note how much of the time since the last one we could hear others. */
void consensus_listen(struct consensus *consensus);
void consensus_tick(struct consensus *consensus);
/* Milliseconds until a tick has something to do. */
uint64_t consensus_wait_ms(const struct consensus *consensus);
/* The leader's process has ended: its followers need not wait for its silence. */
void consensus_leader_gone(struct consensus *consensus);

/* -- What it knows --------------------------------------------------------------------------- */

enum replica_role consensus_role(const struct consensus *consensus);
uint64_t consensus_term(const struct consensus *consensus);
uint64_t consensus_leader(const struct consensus *consensus); /* 0: none is known. */

/* Within on_updated: the next message of the update; false: there is none. */
bool consensus_next_message(struct consensus *consensus, struct consensus_message *out_message);

uint64_t consensus_last_index(const struct consensus *consensus);
/* That of the next entry to be submitted: behind those that wait. */
uint64_t consensus_next_index(const struct consensus *consensus);
uint64_t consensus_stored_index(const struct consensus *consensus);
uint64_t consensus_commit_index(const struct consensus *consensus);
/* Committed and on our disk, so that it may be applied (I-04). */
uint64_t consensus_ready_index(const struct consensus *consensus);
/* Up to where a follower's log is known to be ours; 0 where we do not lead. */
uint64_t consensus_match_index(const struct consensus *consensus, uint64_t id);

/* The newest members, committed or not, and the last that are known to be committed. */
const struct members *consensus_members(const struct consensus *consensus);
const struct members *consensus_members_committed(const struct consensus *consensus);
/* Whether the newest members are not committed yet. */
bool consensus_is_changing(const struct consensus *consensus);
/* Whether leadership is being handed over: nothing can be submitted. */
bool consensus_is_transferring(const struct consensus *consensus);
/* Whether an image is replacing the log: nothing else may be written. */
bool consensus_is_installing(const struct consensus *consensus);

#endif
