/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A whole cluster in one process, on virtual time and from one seed: the production log, state,
 * API, controllers and scheduler (sim_plane.h), agents with a fake container runtime, and users who
 * create, edit and delete objects at random. All clients reach the API over the simulated network.
 *
 * A test calls kube_sim_run() with faults, and then without them until kube_sim_has_converged().
 * Invariants are checked as each entry is applied (entry_invariants.c), and convergence is checked
 * once the faults have stopped (convergence.c).
 *
 * Owner    create/destroy.
 * Thread   one.
 */
#ifndef SIM_CLUSTER_KUBE_SIM_H
#define SIM_CLUSTER_KUBE_SIM_H

#include "agent/agent.h"
#include "sim/cluster/profile/production_profile.h"
#include "sim/sim_plane.h"
#include "support/runtime_paper.h"

#define KUBE_SIM_NODES_MAX 8
#define KUBE_SIM_FALLS_MAX 64
#define ROLLBACK_CLIENT_MAX 256

struct kube_sim;
struct incident_sim;
struct rollback_sim;
struct network_paper;
struct profile_webhook;
struct stall_detector;
struct volumes_paper;

struct kube_sim_options {
    uint64_t seed;
    uint32_t servers_count;
    uint32_t nodes_count;
    bool is_back;                     /* Focus on rollbacks, and kill leaders during them. */
    bool is_rollback;                 /* Check the rollback property instead (rollback_sim.h). */
    bool is_restore;                  /* Restore the server under running nodes (restore_sim.h). */
    enum profile_scope profile_scope; /* What the seed may select. */
    uint64_t journal_size;            /* See sim_plane_options. */
    bool is_verbose;
};

/* A machine with an agent. */
struct simulated_node {
    struct kube_sim *kube;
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
    uint64_t power_cuts;
};

/* Records that a pod stopped being ready without a decision of its controller. */
struct kube_sim_fall {
    uint8_t owner[OBJECT_UID_SIZE];
    uint64_t at_ms;
};

/* The number of objects that still differ from the rollback target at a revision. */
struct rollback_client_step {
    uint64_t revision;
    uint32_t left;
};

/* An entry applied during a rollback request. It is checked even if no response arrives. */
struct rollback_client_entry {
    uint64_t index;
    uint64_t to;      /* The target revision of that request. */
    uint32_t done;    /* Objects that the entry changed. */
    bool was_planned; /* `done` covers all differences at some earlier revision. */
};

/* The state of the client that requests rollbacks. */
struct rollback_client {
    struct view *then;
    bool is_asked;
    uint64_t kills_ms;                                      /* When to kill the leader; 0: never. */
    struct rollback_client_step steps[ROLLBACK_CLIENT_MAX]; /* Progress since the request. */
    uint32_t count;
    struct rollback_client_entry *entries; /* Collected over the whole run. */
    size_t entries_count, entries_capacity;
};

struct kube_sim {
    struct kube_sim_options options;
    struct sim_plane *plane;
    struct simulated_node nodes[KUBE_SIM_NODES_MAX];
    struct env_sim_host *desk; /* The users' client machine. */
    struct api_client *user;
    struct production_profile profile;
    struct profile_webhook *webhook; /* NULL unless the profile has one. */
    bool is_calm;
    bool are_users_paused;
    uint64_t next_user_ms, next_node_ms;
    uint64_t last_entry_ms;                         /* When the last entry was applied. */
    struct kube_sim_fall falls[KUBE_SIM_FALLS_MAX]; /* Ring buffer of the most recent. */
    uint32_t falls_next;
    struct {
        uint64_t until_ms;
        uint32_t entries;
        uint64_t settled_revision; /* Quotas up to this one precede all writes in flight. */
    } new_quota;                   /* What remains of the newest quota's grace period. */
    struct rollback_client back;
    struct rollback_sim *rollback;  /* If set, replaces the random users. */
    struct incident_sim *incidents; /* Runs the containers in place of simulated_node_act(). */
    uint64_t incarnation;           /* Real agents read it from TLS certificates. */
    uint64_t requests, refusals, exits, harms, returns;
    uint64_t kills; /* Leaders killed while a client waited for a rollback. */
    uint64_t backs; /* Rollback entries that rollback_client_check() found. */
};

struct kube_sim *kube_sim_create(const struct kube_sim_options *options);
void kube_sim_destroy(struct kube_sim **kube);

/* Run the simulation for `ms`. With `is_calm` there are no faults and no random requests. */
void kube_sim_run(struct kube_sim *kube, uint64_t ms, bool is_calm);

/* Whether the cluster has converged. If that takes longer than `stalls` allows, the run fails. */
bool kube_sim_has_converged(struct kube_sim *kube, struct stall_detector *stalls);

/* -- Internal functions ------------------------------------------------------------------------ */

uint64_t kube_sim_now_ms(const struct kube_sim *kube);

/* The wall-clock time of all machines, in Unix seconds. */
int64_t kube_sim_wall_s(const struct kube_sim *kube);

/* Returns a random number below `bound`. */
uint64_t kube_sim_random(struct kube_sim *kube, uint64_t bound);

void simulated_node_create(struct kube_sim *kube, uint32_t place);
void simulated_node_destroy(struct simulated_node *node);

/* Take one random step on the node: inject or heal a fault, and let containers exit. */
void simulated_node_act(struct simulated_node *node);

/* Cut or restore the network between the node and all servers. */
void simulated_node_set_silent(struct simulated_node *node, bool is_silent);

/* Whether the pod's container is running on the node. */
bool simulated_node_runs(
    const struct simulated_node *node, const char *pod_uid, const char *container);

/* Send one random user request. */
void simulated_user_act(struct kube_sim *kube);

/* Save the current state as the rollback target, or roll back to the saved one (rollback_client.c).
 */
void rollback_client_act(struct kube_sim *kube, struct view *view);
void rollback_client_end(struct kube_sim *kube);

/* At the end of a run, check that every rollback entry in the log was complete. */
void rollback_client_check(struct kube_sim *kube);

/* Let the cluster converge: suspend CronJobs, resume Deployments, uncordon nodes, raise quotas. */
void simulated_user_settle(struct kube_sim *kube);

/* Check the invariants after an entry. */
void kube_sim_check(
    struct kube_sim *kube, const struct view *view, const struct change_list *changes);

#endif
