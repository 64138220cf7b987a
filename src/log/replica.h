/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The replica: one server's part in the replicated log.
 *
 * What comes in (messages, flushed writes, time, proposals) is an input to consensus.h; what comes
 * out (term and vote, entries, messages, a new commit index) is carried out over store.h and
 * peers.h. Committed entries are chained, counted into revisions and applied to the machine in
 * order. Thesis: Ongaro, "Consensus: Bridging Theory and Practice", 2014.
 *
 * Owner    the server. Store, peers and machine outlive it.
 * Thread   loop thread.
 * Limit    REPLICA_PROPOSALS_MAX proposals, REPLICA_READS_MAX reads and one change of members.
 * Promise  each accepted proposal, read and change is answered exactly once, destruction included
 *          (ERR_SHUTDOWN), and never before the call that accepted it has returned. A proposal
 *          answered with `is_committed` is on stable storage on a majority and will never be lost.
 */
#ifndef LOG_REPLICA_H
#define LOG_REPLICA_H

#include "base/env.h"
#include "log/entry.h"
#include "log/health/member_health.h"
#include "log/machine.h"
#include "log/peers.h"
#include "log/store.h"

#define REPLICA_PROPOSALS_MAX 65536
#define REPLICA_READS_MAX 65536
#define REPLICA_ELECTION_MS 500 /* Covers two TCP retransmissions on a local network. */
#define REPLICA_HEARTBEAT_MS 30

struct replica;

enum replica_role { REPLICA_FOLLOWER, REPLICA_CANDIDATE, REPLICA_LEADER };

struct replica_options {
    uint64_t id;         /* Not 0. */
    const char *address; /* Where the others reach us. */
    /* Shortest silence before an election, without the times when this server was held up; 0:
     * derived from measurements, from REPLICA_ELECTION_MS up. */
    uint32_t election_ms;
    uint32_t heartbeat_ms;  /* 0: REPLICA_HEARTBEAT_MS. */
    uint32_t image_entries; /* Least between two images, more where they are large; 0: 8192. */
    uint32_t trail_entries; /* Entries before an image that are still sent as entries; 0: 16384. */
    uint32_t image_pace_ms; /* Least time between two images; 0: 1000. */
    uint64_t uncommitted_max; /* Bytes of uncommitted entries; 0: a quarter of the journal. */
    uint32_t long_size; /* The machine is asked whether it can take bodies of so many bytes, and
                           packed ones; 0: 16 KiB. */
    uint32_t scrub_pause_ms; /* Least time between two passes of the scrub; 0: 10 s. */
};

struct replica_member {
    uint64_t id;
    char address[ENV_ADDRESS_MAX];
    bool is_voter;             /* False: a learner, which receives the log and does not vote. */
    bool is_connected;         /* In a status: we reach it now, or are it. */
    bool is_disk_full;         /* In the status of a leader. */
    enum member_health health; /* As it last reported. */
    int64_t clock_offset_ms;   /* How far its clock is ahead of ours. */
};

struct replica_repair_status {
    bool is_recovering; /* Entries may be lost, and the server has not caught up since. */
    bool is_damaged;    /* That, or some history is damaged or set aside. */
    bool lacks_history; /* Another server may have older entries. */
    uint64_t damages;   /* Found since the start. */
    uint64_t repairs;   /* Completed since the start. */
    uint64_t scrub_passes;
    uint64_t scrub_bytes;
};

enum replica_repair_event {
    REPLICA_DAMAGE_FOUND,
    REPLICA_REPAIRED,
    REPLICA_REPAIR_FAILED,     /* Nobody has an intact copy at present. */
    REPLICA_LOGS_DIFFER,       /* Another server has applied other entries. */
    REPLICA_FOLLOWER_REGRESSED /* On the leader: a follower has lost acknowledged entries. */
};

struct replica_status {
    uint64_t id;
    enum replica_role role;
    uint64_t term;
    uint64_t leader_id; /* 0: not known. */
    char leader_address[ENV_ADDRESS_MAX];
    uint64_t last_index;   /* Of the log, flushed or not. */
    uint64_t stored_index; /* Flushed. */
    uint64_t commit_index;
    uint64_t applied_index;
    uint64_t applied_revision; /* Last revision that an applied entry took. */
    uint64_t image_index;
    struct chain chain; /* Behind applied_index. */
    struct replica_member members[PEERS_MAX];
    uint32_t members_count;
    uint64_t match_index[PEERS_MAX]; /* On a leader: what each member has flushed. */
    bool is_installing;              /* An image is being received. */
    bool is_fetching_history;        /* Older entries are missing that others may have. */
    uint64_t proposals;              /* Accepted since the start. */
    uint64_t proposals_waiting;
    uint64_t elections; /* Started here. */
    bool is_disk_full;
    enum member_health health;
    uint32_t election_ms; /* The current election timeout. */
    struct machine_usage state;
    struct replica_repair_status repair;
};

struct replica_callbacks {
    /* The machine holds all that this server knew to be committed when it ended; alone in its
     * cluster, that is everything. Once, before all others but on_applied and on_stopped. May be
     * NULL. */
    void (*on_restored)(void *data);
    /* Role, term or leader changed. */
    void (*on_role_changed)(void *data, const struct replica_status *status);
    /* An entry was applied. */
    void (*on_applied)(void *data, uint64_t index, uint64_t revision);
    /* The replica has stopped for good: its store failed or disagrees with the log. Everything
     * under way has been answered; the server should end. */
    void (*on_stopped)(void *data, const struct error *error);
    /* Whether entries from `first` to `last` may be given to a server that lacks them: every purge
     * of a body among them that was applied has been carried out. May be NULL: always. */
    bool (*may_give_history)(void *data, uint64_t first, uint64_t last);
    /* Older entries have come from another server; they are not applied. May be NULL. */
    void (*on_history_fetched)(void *data, const struct run *run);
    /* Reports damage and its repair. May be NULL. */
    void (*on_repair)(void *data, enum replica_repair_event event, const char *text);
    /* A repair needs entries from `first` to `last` that no server has given. Return false if there
     * is no other source, or else call replica_supply_history() later. May be NULL. */
    bool (*request_history)(void *data, uint64_t first, uint64_t last);
};

/* Make the first server of a new cluster: the log's first entry says that it is the only member,
 * and `command` (NULL: none; its header and body count) is the second. Blocking, on a fresh store,
 * before replica_create(); `start` is brought up to date. */
MUST_USE enum err replica_bootstrap(struct store *store, struct store_start *start, uint64_t id,
    const char *address, const struct entry *command);

/* Takes what `start` holds. Restores the machine from the last image and applies what is known
 * to be committed. ERR_CORRUPT, ERR_NO_MEMORY. */
MUST_USE enum err replica_create(struct env *env, const struct replica_options *options,
    struct store *store, struct store_start *start, struct peers *peers, struct machine *machine,
    const struct replica_callbacks *callbacks, void *data, struct replica **out_replica,
    struct error *error);

/* Answers everything with ERR_SHUTDOWN before it returns. Not from within a callback other than
 * on_stopped. Store and machine must stay until store_close() has returned. */
void replica_destroy(struct replica **replica);

/* -- Commands -------------------------------------------------------------------------------- */

struct proposal;

/* The id may have been proposed before, nobody knows when: the time inside it has to tell whether
 * that can have been forgotten (recent.h). */
#define PROPOSAL_SINCE_UNKNOWN UINT64_MAX

/* `is_committed`: the entry is at `index` and `result` is its outcome; otherwise it is not known to
 * be in the log: the same command id may be proposed again, here or at another server. A heartbeat
 * is never committed: ERR_OK says that the leader's machine has heard it. */
typedef void (*proposal_done_fn)(struct proposal *proposal, enum err result, bool is_committed,
    uint64_t index, uint64_t revision);

/* Embedded by the caller. The bytes must stay until replica_propose() returns. */
struct proposal {
    uint32_t kind;
    struct command_id id;
    struct bytes actor;  /* actor_encode() */
    struct bytes causes; /* causes_encode() */
    struct bytes body;   /* Salt and operations. */
    uint64_t since;      /* What was applied when it was first proposed; 0: that is now, and is
                            filled in: give it again with the id. */
    uint64_t timeout_ms; /* Give up after this long; 0: 10 s. */
    bool is_bound;       /* Worth something only while this server leads: elsewhere refused with
                            ERR_NOT_LEADER, and given up with the leadership (not known to be in the
                            log: the next leader may still have it from us, but nobody gives it to
                            that one anew). */
    proposal_done_fn on_done;
    struct list link;     /* Private. */
    uint64_t sent_ms;     /* Private: when it should have reached the leader. */
    uint64_t request;     /* Private. */
    uint64_t index;       /* Private. */
    uint64_t revision;    /* Private. */
    enum err result;      /* Private. */
    uint64_t deadline_ms; /* Private. */
    uint64_t growth;      /* Private: as machine_ops.admit() estimated it. */
    struct bytes payload; /* Private: the command encoded, while it waits for a leader. */
};

/* Propose at any server: a follower forwards to the leader and proposes again when that changes.
 * ERR_TOO_MANY, ERR_MALFORMED, ERR_TOO_BIG, ERR_NO_SPACE, ERR_QUOTA, ERR_SHUTDOWN: refused at once,
 * on_done never runs. */
MUST_USE enum err replica_propose(struct replica *replica, struct proposal *proposal);

/* -- Reads ----------------------------------------------------------------------------------- */

struct replica_read;
typedef void (*replica_read_fn)(struct replica_read *read, enum err result);

struct replica_read {
    uint64_t timeout_ms; /* 0: 10 s. */
    replica_read_fn on_done;
    struct list link;     /* Private. */
    uint64_t index;       /* Private. */
    uint64_t request;     /* Private. */
    uint64_t deadline_ms; /* Private. */
};

/* Call on_done when this server's machine reflects everything that was acknowledged anywhere before
 * this call: leadership was confirmed by a majority, without writing to the log. A follower that
 * has fallen behind because its disk is full answers ERR_NO_SPACE. */
MUST_USE enum err replica_read(struct replica *replica, struct replica_read *read);

/* Whether this server leads and is the only one with a vote: its machine reflects all that was ever
 * acknowledged, no read has to ask. */
bool replica_is_alone(const struct replica *replica);

/* -- Members --------------------------------------------------------------------------------- */

enum replica_change_kind {
    REPLICA_ADD, /* As a learner; it is promoted when it has caught up. */
    REPLICA_REMOVE,
    REPLICA_TRANSFER, /* Leadership to `id`, or to the most advanced voter where id is 0. */
};

struct replica_change;
typedef void (*replica_change_fn)(struct replica_change *change, const struct error *error);

/* On the leader only: elsewhere on_done gets ERR_NOT_LEADER. ERR_BUSY while another is under way.
 * ADD is answered when the server votes, REMOVE when the new membership is committed, TRANSFER when
 * another server leads. REMOVE of the leader hands leadership over and is answered with
 * ERR_LEADERSHIP_LOST: ask the next leader. */
struct replica_change {
    enum replica_change_kind kind;
    uint64_t id;
    const char *address; /* ADD; must stay until on_done. */
    uint64_t timeout_ms; /* 0: 60 s. */
    replica_change_fn on_done;
    unsigned phase;       /* Private. */
    uint64_t index;       /* Private. */
    uint64_t deadline_ms; /* Private. */
};

MUST_USE enum err replica_change(struct replica *replica, struct replica_change *change);

/* -- Images ---------------------------------------------------------------------------------- */

/* Have an image made soon that holds everything up to `index`, which is applied, without waiting
 * for as many entries as usual. */
void replica_want_image(struct replica *replica, uint64_t index);

/* Answer request_history() with entries that end with the last one requested, and the chain value
 * before them. `run` is NULL if the source has none. The replica verifies them. */
void replica_supply_history(struct replica *replica, struct run *run, const struct chain *before);

/* -- Figures --------------------------------------------------------------------------------- */

bool replica_is_leader(const struct replica *replica);

/* For how long this server has known no leader; 0 if it knows one. */
uint64_t replica_leaderless_ms(const struct replica *replica);

/* Whether this server keeps up. It is healthy if it is alone, or all servers are equally slow. */
enum member_health replica_health(const struct replica *replica);

/* As store_is_full(); also while it needs a snapshot that did not fit. */
bool replica_is_disk_full(const struct replica *replica);

void replica_status(const struct replica *replica, struct replica_status *out_status);

#endif
