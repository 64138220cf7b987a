/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A few servers on virtual time for directed tests of the replica: some are whole (store, peers and
 * replica over a machine of registers), some are puppets: production peers whose frames the test
 * sends and takes one by one, so that it can play a leader, a follower or a candidate.
 *
 * Owner    the test; init/deinit.
 * Thread   one.
 * Promise  a step that does not do what its name says aborts the test where it happens.
 */
#ifndef SIM_REPLICA_RIG_H
#define SIM_REPLICA_RIG_H

#include "base/env_sim.h"
#include "log/replica.h"
#include "sim/archive_faults.h"
#include "sim/archive_memory.h"

#define RIG_SERVERS_MAX 5
#define RIG_FRAMES_MAX 4096
#define RIG_KEY 7 /* The list that rig_propose() appends to. */

struct replica_rig;

/* A frame that a puppet received. */
struct rig_frame {
    uint64_t from;
    struct frame frame;
};

struct rig_server {
    struct replica_rig *rig;
    uint64_t id; /* 1 and up: its place + 1. */
    char address[ENV_ADDRESS_MAX];
    struct env_sim_host *host;
    bool is_puppet;
    bool is_up;
    struct replica_options options; /* May be changed before rig_start(). */
    uint64_t journal_size;
    uint64_t retention_bytes;
    struct archive_faults faults;
    struct archive_ops archive_ops; /* Those of archive_memory.h; a test may replace some. */
    struct store *store;
    struct peers *peers;
    struct replica *replica; /* NULL for a puppet. */
    struct machine *machine;
    struct env_listener *listener;
    struct list guests;
    bool is_restored; /* Since the start. */
    int restores;     /* Calls of on_restored, and the status at the last. */
    struct replica_status restored;
    int stops;         /* Calls of on_stopped. */
    int roles;         /* Calls of on_role_changed. */
    struct error stop; /* The last of them. */
    /* Puppets. */
    bool is_voting; /* Grants every pre-vote and vote. */
    bool is_acking; /* Says yes to every APPEND that fits, as of `last_index`. */
    uint64_t term;  /* Highest term it has seen. */
    uint64_t last_index;
    uint64_t commit; /* Highest commit index it was told. */
    struct rig_frame frames[RIG_FRAMES_MAX];
    size_t frames_count;
};

struct replica_rig {
    struct env_sim *sim;
    struct rig_server servers[RIG_SERVERS_MAX];
    size_t count;
    uint64_t ids; /* Command ids made so far. */
};

/* `wholes` servers and behind them `puppets`, none started. */
void replica_rig_init(struct replica_rig *rig, size_t wholes, size_t puppets);
void replica_rig_deinit(struct replica_rig *rig);

/* Start. In a fresh store of a whole server the log's first entry is written: the first `voters`
 * servers of the rig are the members; 0 leaves it empty. */
void rig_start(struct rig_server *server, size_t voters);
void rig_start_all(struct replica_rig *rig, size_t voters);
enum err rig_try_start(struct rig_server *server, size_t voters);
/* Stop in good order; crash. */
void rig_stop(struct rig_server *server);
void rig_crash(struct rig_server *server, enum env_sim_crash crash);

/* Cut a server off from all others, or mend that. */
void rig_isolate(struct rig_server *server, bool is_cut);

void rig_run_ms(struct replica_rig *rig, uint64_t ms);

/* Run until `is_true(data)` holds; aborts after a virtual minute. */
void rig_wait(struct replica_rig *rig, bool (*is_true)(void *data), void *data);

struct replica_status rig_status(const struct rig_server *server);

/* Wait until a whole server leads, has committed in its term, and the others that are up and reach
 * it follow; NULL where none does within a virtual minute. */
struct rig_server *rig_leader(struct replica_rig *rig);
/* Wait until this server leads and its term's first entry is applied. */
void rig_wait_leading(struct rig_server *server);
/* Wait until this server has applied `index`. */
void rig_wait_applied(struct rig_server *server, uint64_t index);

/* -- What is asked of a whole server --------------------------------------------------------- */

struct rig_proposal {
    struct proposal proposal;
    uint64_t value;
    int answers;
    bool is_returned; /* replica_propose() has returned. */
    enum err result;
    bool is_committed;
    uint64_t index;
    uint64_t revision;
};

/* Append `value` to the list RIG_KEY, with `padding` bytes besides. The command id is new, or
 * `again`'s where that is not NULL. */
enum err rig_propose(struct rig_server *server, struct rig_proposal *proposal, uint64_t value);
enum err rig_propose_sized(
    struct rig_server *server, struct rig_proposal *proposal, uint64_t value, size_t padding);
enum err rig_propose_again(
    struct rig_server *server, struct rig_proposal *proposal, const struct rig_proposal *first);
/* The same for one that is bound to the server's leadership. */
enum err rig_propose_bound(
    struct rig_server *server, struct rig_proposal *proposal, uint64_t value);
/* The same for a heartbeat, which leaves the list alone: register_machine_heard(). */
enum err rig_propose_heartbeat(
    struct rig_server *server, struct rig_proposal *proposal, uint64_t value);
/* The same, and wait for the answer, which must be success. */
void rig_commit(struct rig_server *server, uint64_t value);
void rig_commit_many(struct rig_server *server, uint64_t first, uint64_t count, size_t padding);
void rig_wait_answer(struct replica_rig *rig, const struct rig_proposal *proposal);

/* How often `value` stands in the list of this server's machine. */
unsigned rig_count(const struct rig_server *server, uint64_t value);
/* Length of the list. */
unsigned rig_length(const struct rig_server *server);

struct rig_read {
    struct replica_read read;
    struct rig_server *server;
    int answers;
    bool is_returned;
    enum err result;
    unsigned length; /* Of the list when it was answered. */
};

enum err rig_read(struct rig_server *server, struct rig_read *read);
void rig_wait_read(struct replica_rig *rig, const struct rig_read *read);

struct rig_change {
    struct replica_change change;
    int answers;
    bool is_returned;
    struct error error;
};

enum err rig_change(struct rig_server *server, struct rig_change *change,
    enum replica_change_kind kind, uint64_t id, const char *address);
void rig_wait_change(struct replica_rig *rig, const struct rig_change *change);

/* -- Entries -------------------------------------------------------------------------------- */

/* Append to `run` a command that appends `value` to the list; the servers whose bits are set in
 * `voters` as the members. */
void rig_run_command(struct replica_rig *rig, struct run *run, uint64_t term, uint64_t value);
void rig_run_members(struct replica_rig *rig, struct run *run, uint64_t term, unsigned voters);

#endif
