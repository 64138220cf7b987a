/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A whole control plane in the simulation: servers with the production log, state and reactors, and
 * somebody who kills them. Everybody else, users and nodes' agents, is on paper; or they are guests
 * (sim/cluster), whom the production API serves.
 *
 * Without guests, what every entry does is checked once, when the first server applies it:
 *   - a ReplicaSet never has more pods than it wants, so none is made twice;
 *   - a pod never changes its node, and no node is given more than it has;
 *   - while nobody scales and no pod fails, a rollout keeps both of its bounds.
 * The oracle checks that all servers have the same log and state.
 *
 * Owner    create/destroy.
 * Thread   one.
 */
#ifndef SIM_SIM_PLANE_H
#define SIM_SIM_PLANE_H

#include "api/front.h"
#include "controllers/decision.h"
#include "log/entry.h"
#include "server/log_core.h"
#include "server/reactor_host.h"
#include "sim/sim_server.h"

#define SIM_PLANE_SERVERS 3
#define SIM_PLANE_NODES 4

/* Others than those on paper: who asks the API over the simulated network. */
struct sim_plane_guest {
    /* An entry was applied for the first time and changed this. */
    void (*check)(void *data, const struct view *view, const struct change_list *changes);
    /* What one moment brings. */
    void (*act)(void *data, bool is_calm);
    /* Make webhook calls for a server's controllers, as in reactor_host_options. May be NULL. */
    enum err (*call_webhooks)(void *data, struct sim_server *server, struct front_webhook_job *job);
    /* The server stops, so its webhook calls must end now. May be NULL. */
    void (*on_server_closing)(void *data, struct sim_server *server);
};

struct sim_plane_options {
    uint64_t seed;
    bool is_rough; /* Users scale and pods fail; the bounds of rollouts are not checked then. */
    bool is_verbose;
    uint32_t servers_count;              /* 0: SIM_PLANE_SERVERS, the most there are. */
    const struct sim_plane_guest *guest; /* NULL: users and agents on paper. */
    void *guest_data;
    uint64_t journal_size; /* Bytes; 0: too few for the largest objects, so that it wraps often. */
    unsigned level;        /* The cluster level at the start; 0: the newest. */
};

/* What runs on one server. */
struct sim_tenant {
    struct sim_plane *plane;
    struct sim_server *server;
    struct state_machine *machine; /* NULL while the server is down. */
    struct reactor_host *reactors;
    struct state_machine_listener listener;
    struct log_core core; /* These serve guests. */
    struct past_host *past_read;
    struct front *front;
    bool is_front_stopped;
    struct env_job nudge;
    bool is_nudged;
};

struct sim_plane {
    struct sim_plane_options options;
    struct env_sim *sim;
    struct oracle *oracle;
    uint32_t servers_count;
    struct authority authority; /* Its certificate is only a text. */
    struct sim_server *servers[SIM_PLANE_SERVERS];
    struct env_sim_host *fronts[SIM_PLANE_SERVERS]; /* The machines that serve guests. */
    struct sim_tenant tenants[SIM_PLANE_SERVERS];
    struct replica_change change;
    bool is_changing; /* `change` is under way. */
    uint64_t checked; /* The last index that was. */
    bool has_bounds;  /* The first rollout was complete: its bounds hold from now on. */
    uint64_t entries, crashes, pauses, rollouts;
    uint64_t origins_permille; /* Of the log's bytes, as sim_plane_retry() found them. */
};

struct sim_plane *sim_plane_create(const struct sim_plane_options *options);
void sim_plane_destroy(struct sim_plane **plane);

/* Let everybody work for `ms`; `is_calm`: nothing is killed and users rest. */
void sim_plane_run(struct sim_plane *plane, uint64_t ms, bool is_calm);

/* Where guests find the API: a server each. */
extern const char *const sim_plane_addresses[SIM_PLANE_SERVERS];

/* Ask for this cluster level. The request may get lost. */
void sim_plane_raise_level(struct sim_plane *plane, unsigned wanted);

/* Kill the leader now, unless another server is down. Returns whether it was there. */
bool sim_plane_kill_leader(struct sim_plane *plane);

/* What is wrong; NULL: nothing. */
const char *sim_plane_fault(const struct sim_plane *plane);

/* Whether all that was asked for is there: every Deployment complete, every pod ready, no pod and
 * no ReplicaSet without its owner. */
bool sim_plane_is_settled(struct sim_plane *plane);

/* Decide again what reactors decided, from the log of the first server, which is up; returns how
 * many decisions came out again. Another one is a fault. */
uint64_t sim_plane_retry(struct sim_plane *plane);

/* Append the log of the first server, which is up, as clients get it (log/log_cursor.h). */
void sim_plane_copy_log(struct sim_plane *plane, struct buffer *out);

/* Tell on standard error what there is. */
void sim_plane_tell(struct sim_plane *plane);

/* -- Its parts --------------------------------------------------------------------------------- */

/* The newest view that a server has, with a reference; NULL where none is up. */
struct view *sim_plane_view(struct sim_plane *plane);

/* Ask some server that is up to carry out a decision, made from `view`, as a command of `kind`.
 * What becomes of it the state shows. */
void sim_plane_propose(struct sim_plane *plane, enum command_kind kind, struct view *view,
    const struct decision *decision, struct arena *arena);

/* Whether the cluster has its first objects. */
bool sim_plane_is_founded(struct sim_plane *plane);

/* Check what an entry did. */
void sim_plane_check(
    struct sim_plane *plane, const struct view *view, const struct change_list *changes);

/* What one moment brings of users and agents. */
void sim_plane_act(struct sim_plane *plane, bool is_calm);

/* Below `bound`. */
uint64_t sim_plane_chance(struct sim_plane *plane, uint64_t bound);

#endif
