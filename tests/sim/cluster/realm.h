/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A whole cluster in one process, on virtual time and from one seed: the production log, state,
 * API, reactors and scheduler (sim_plane.h), agents over a container runtime on paper, and users
 * who make, edit and delete things at random. Everybody speaks to the API over the simulated
 * network.
 *
 *   realm_run(trouble) ──▶ realm_run(calm) until realm_is_at_rest() ──▶ nothing is written any more
 *
 * What every entry does is checked when it is applied (realm_check.c); what is to be there in the
 * end, once nobody makes trouble any more (realm_rest.c).
 *
 * Owner    create/destroy.
 * Thread   one.
 */
#ifndef SIM_CLUSTER_REALM_H
#define SIM_CLUSTER_REALM_H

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
    bool is_back;          /* Users want little but a state back, and leaders die meanwhile. */
    bool is_rollback;      /* Check the rollback property instead (realm_rollback.h). */
    uint64_t journal_size; /* As of sim_plane_options. */
    bool is_verbose;
};

/* A machine with an agent. */
struct realm_node {
    struct realm *realm;
    char name[8];
    char address[16];
    struct host_facts facts;
    struct env_sim_host *host;
    struct runtime_paper *paper; /* Its containers: they outlive the agent. */
    struct api_client *client;   /* These while the agent runs. */
    struct runtime *runtime;
    struct network_paper *network;
    struct volumes_paper *volumes;
    struct agent *agent;
    bool is_harmed; /* It is down, or nobody hears it. */
    uint64_t heals_ms;
};

/* A pod was ready, and by itself is so no more. */
struct realm_fall {
    uint8_t owner[OBJECT_UID_SIZE];
    uint64_t at_ms;
};

/* Behind an entry so many objects are not as they were. */
struct realm_back_step {
    uint64_t revision;
    uint32_t left;
};

/* The same of entries whose request may never be answered. */
struct realm_back_entry {
    uint64_t index;
    uint64_t to;      /* The revision that was wanted back then. */
    uint32_t done;    /* So many objects became what they were, */
    bool was_planned; /* which was all there was to do at some moment before. */
};

/* Somebody wants to have a state back. */
struct realm_back {
    struct view *then;
    bool is_asked;
    uint64_t kills_ms;                            /* When the leader is to die; 0: it is not. */
    struct realm_back_step steps[REALM_BACK_MAX]; /* Since then. */
    uint32_t count;
    struct realm_back_entry *entries; /* Of the whole run. */
    size_t entries_count, entries_capacity;
};

struct realm {
    struct realm_options options;
    struct sim_plane *plane;
    struct realm_node nodes[REALM_NODES_MAX];
    struct env_sim_host *desk; /* The machine of users. */
    struct api_client *user;
    bool is_calm;
    uint64_t next_user_ms, next_node_ms;
    uint64_t last_entry_ms;                   /* When something was written last. */
    struct realm_fall falls[REALM_FALLS_MAX]; /* The last ones, in a ring. */
    uint32_t falls_next;
    struct realm_back back;
    struct realm_rollback *rollback;   /* Acts in place of the users; NULL: they act. */
    struct realm_incidents *incidents; /* Runs the containers in place of realm_node_act(). */
    uint64_t requests, refusals, exits, harms, returns;
    uint64_t kills; /* Of leaders, while a client waited for a rollback. */
    uint64_t backs; /* Entries that led back, with an answer or without: realm_back_check(). */
};

struct realm *realm_create(const struct realm_options *options);
void realm_destroy(struct realm **realm);

/* Let everybody work for `ms`; `is_calm`: nothing fails and users rest. */
void realm_run(struct realm *realm, uint64_t ms, bool is_calm);

/* Whether all that was asked for is there, and nothing else; else `out_reason`, of `size` bytes,
 * says what is missing. */
bool realm_is_at_rest(struct realm *realm, char *out_reason, size_t size);

/* -- Its parts --------------------------------------------------------------------------------- */

uint64_t realm_now_ms(const struct realm *realm);

/* Below `bound`. */
uint64_t realm_chance(struct realm *realm, uint64_t bound);

void realm_node_create(struct realm *realm, uint32_t place);
void realm_node_destroy(struct realm_node *node);

/* What happens to the node's containers in some moment. */
void realm_node_act(struct realm_node *node);

/* Cut or restore the network between the node and all servers. */
void realm_node_set_silent(struct realm_node *node, bool is_silent);

/* Whether the container of a pod runs there. */
bool realm_node_runs(const struct realm_node *node, const char *pod_uid, const char *container);

/* Somebody asks for something. */
void realm_user_act(struct realm *realm);

/* Keep the present state, or ask for the one that was kept (realm_back.c). */
void realm_back_act(struct realm *realm, struct view *view);
void realm_back_end(struct realm *realm);

/* Look in the log, at the end, whether each entry that led back did all of it. */
void realm_back_check(struct realm *realm);

/* End what would go on for ever. */
void realm_user_settle(struct realm *realm);

/* Check what an entry did. */
void realm_check(struct realm *realm, const struct view *view, const struct change_list *changes);

#endif
