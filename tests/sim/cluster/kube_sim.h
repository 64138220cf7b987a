/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A whole cluster in one process, on virtual time and from one seed: the production log, state,
 * API, controllers and scheduler (sim_plane.h), agents with a fake container runtime, and users who
 * create, edit and delete objects at random. All clients reach the API over the simulated network.
 *
 * A test calls realm_run() with faults, and then without them until realm_is_at_rest(). Invariants
 * are checked as each entry is applied (entry_invariants.c), and convergence is checked once the
 * faults have stopped (convergence.c).
 *
 * Owner    create/destroy.
 * Thread   one.
 */
#ifndef SIM_CLUSTER_KUBE_SIM_H
#define SIM_CLUSTER_KUBE_SIM_H

#include "agent/agent.h"
#include "sim/sim_plane.h"
#include "support/runtime_paper.h"

#define REALM_NODES_MAX 8
#define REALM_FALLS_MAX 64
#define REALM_BACK_MAX 256

struct realm;
struct realm_incidents;
struct realm_rollback;
struct network_paper;
struct volumes_paper;

struct realm_options {
    uint64_t seed;
    uint32_t servers_count;
    uint32_t nodes_count;
    bool is_back;          /* Focus on rollbacks, and kill leaders during them. */
    bool is_rollback;      /* Check the rollback property instead (rollback_sim.h). */
    uint64_t journal_size; /* See sim_plane_options. */
    bool is_verbose;
};

/* A machine with an agent. */
struct realm_node {
    struct realm *realm;
    char name[8];
    char address[16];
    struct host_facts facts;
    struct env_sim_host *host;
    struct runtime_paper *paper; /* The fake containers, which outlive the agent. */
    struct api_client *client;   /* The fields from here to `agent` exist while it runs. */
    struct runtime *runtime;
    struct network_paper *network;
    struct volumes_paper *volumes;
    struct agent *agent;
    bool is_harmed;  /* The node is down or partitioned. */
    bool is_deleted; /* Its Node was deleted, and the agent has not been restarted since. */
    uint64_t heals_ms;
};

/* Records that a pod stopped being ready without a decision of its controller. */
struct realm_fall {
    uint8_t owner[OBJECT_UID_SIZE];
    uint64_t at_ms;
};

/* The number of objects that still differ from the rollback target at a revision. */
struct realm_back_step {
    uint64_t revision;
    uint32_t left;
};

/* An entry applied during a rollback request. It is checked even if no response arrives. */
struct realm_back_entry {
    uint64_t index;
    uint64_t to;      /* The target revision of that request. */
    uint32_t done;    /* Objects that the entry changed. */
    bool was_planned; /* `done` covers all differences at some earlier revision. */
};

/* The state of the client that requests rollbacks. */
struct realm_back {
    struct view *then;
    bool is_asked;
    uint64_t kills_ms;                            /* When to kill the leader; 0: never. */
    struct realm_back_step steps[REALM_BACK_MAX]; /* Progress since the request. */
    uint32_t count;
    struct realm_back_entry *entries; /* Collected over the whole run. */
    size_t entries_count, entries_capacity;
};

struct realm {
    struct realm_options options;
    struct sim_plane *plane;
    struct realm_node nodes[REALM_NODES_MAX];
    struct env_sim_host *desk; /* The users' client machine. */
    struct api_client *user;
    bool is_calm;
    uint64_t next_user_ms, next_node_ms;
    uint64_t last_entry_ms;                   /* When the last entry was applied. */
    struct realm_fall falls[REALM_FALLS_MAX]; /* Ring buffer of the most recent. */
    uint32_t falls_next;
    struct realm_back back;
    struct realm_rollback *rollback;   /* If set, replaces the random users. */
    struct realm_incidents *incidents; /* Runs the containers in place of realm_node_act(). */
    uint64_t requests, refusals, exits, harms, returns;
    uint64_t kills; /* Leaders killed while a client waited for a rollback. */
    uint64_t backs; /* Rollback entries that realm_back_check() found. */
};

struct realm *realm_create(const struct realm_options *options);
void realm_destroy(struct realm **realm);

/* Run the simulation for `ms`. With `is_calm` there are no faults and no random requests. */
void realm_run(struct realm *realm, uint64_t ms, bool is_calm);

/* Whether the cluster has converged. If not, `out_reason` (`size` bytes) gets the reason. */
bool realm_is_at_rest(struct realm *realm, char *out_reason, size_t size);

/* -- Internal functions ------------------------------------------------------------------------ */

uint64_t realm_now_ms(const struct realm *realm);

/* Returns a random number below `bound`. */
uint64_t realm_chance(struct realm *realm, uint64_t bound);

void realm_node_create(struct realm *realm, uint32_t place);
void realm_node_destroy(struct realm_node *node);

/* Take one random step on the node: inject or heal a fault, and let containers exit. */
void realm_node_act(struct realm_node *node);

/* Cut or restore the network between the node and all servers. */
void realm_node_set_silent(struct realm_node *node, bool is_silent);

/* Whether the pod's container is running on the node. */
bool realm_node_runs(const struct realm_node *node, const char *pod_uid, const char *container);

/* Send one random user request. */
void realm_user_act(struct realm *realm);

/* Save the current state as the rollback target, or roll back to the saved one (rollback_client.c).
 */
void realm_back_act(struct realm *realm, struct view *view);
void realm_back_end(struct realm *realm);

/* At the end of a run, check that every rollback entry in the log was complete. */
void realm_back_check(struct realm *realm);

/* Let the cluster converge: suspend CronJobs, resume Deployments, uncordon nodes, raise quotas. */
void realm_user_settle(struct realm *realm);

/* Check the invariants after an entry. */
void realm_check(struct realm *realm, const struct view *view, const struct change_list *changes);

#endif
