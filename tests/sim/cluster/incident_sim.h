/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Measures `reckon incidents` (incidents_run). Each run makes 100 unrelated changes to a cluster
 * with several workloads, and among them one event that harms the workload shop/web: a breaking
 * change, or a failure that no change caused. It then compares the API's answer with the truth.
 *
 * Containers behave like programs that depend on their configuration: one that is given the value
 * "broken" in any way exits with an error. The checks share no code with the query.
 *
 * Owner    realm_incidents_run().
 * Thread   one.
 */
#ifndef SIM_CLUSTER_INCIDENT_SIM_H
#define SIM_CLUSTER_INCIDENT_SIM_H

#include "sim/cluster/rollback_sim.h"
#include "support/dice.h"

#define REALM_INCIDENTS_SHOP "/namespaces/shop/"
#define REALM_INCIDENTS_OTHERS 6

/* The kinds that shop/web can have. */
enum realm_kind { REALM_DEPLOYMENT, REALM_STATEFUL_SET, REALM_DAEMON_SET, REALM_CRON_JOB };

/* The spec of shop/web. The strings are values or JSON fragments, with ' for ". */
struct realm_workload {
    enum realm_kind kind;
    int replicas;
    const char *image, *argument, *level, *probe, *cpu, *memory, *label;
    const char *placement, *volume;
    int version, restarts;
};

struct realm_incidents {
    struct realm_rollback client;
    struct realm *realm;
    /* Chooses the history. It is not the simulation's generator, so that a seed keeps its history
     * when the servers draw more or fewer random numbers. */
    struct dice dice;
    struct realm_workload web;
    /* The breaking change. */
    const char *name;
    uint64_t after, until; /* Its revision is in this range. */
    /* Failures of shop/web that have no cause. */
    uint64_t crashes_from_ms; /* 0: none. */
    bool is_out_of_memory, is_unready, kills_one;
    int serial; /* For unique values. */
};

/* A harmful event and the setup that it needs. */
struct realm_scenario {
    const char *name;
    unsigned kinds; /* A bit for each realm_kind that it applies to. */
    void (*prepare)(struct realm_incidents *run); /* Before shop/web is created; may be NULL. */
    void (*happen)(struct realm_incidents *run);
    void (*restart)(struct realm_incidents *run); /* Activates a latent fault; may be NULL. */
};

/* Both lists end with an element without a name. */
extern const struct realm_scenario realm_breaking_changes[], realm_failures[];

struct realm_incidents_result {
    unsigned incidents;
    unsigned right;  /* Incidents that name the breaking change, or no cause if there is none. */
    unsigned blamed; /* Incidents that name another change. */
    bool is_first_right; /* shop/web has an incident, and its first one is right. */
    bool is_undone;      /* The offered rollback, if any, ended all of its incidents. */
};

/* Run one seed. `undoes`: also apply the rollback that the answer offers. */
struct realm_incidents_result realm_incidents_run(
    const struct realm_options *options, const struct realm_scenario *scenario, bool undoes);

/* Let the programs in the node's containers take a step. */
void realm_incidents_act(struct realm_node *node);

/* -- incident_sim_changes.c ----------------------------------------------------------------- */

/* Send a request that must succeed, unless it is a DELETE. In the body, ' stands for ". */
__attribute__((format(printf, 4, 5))) void realm_incidents_ask(
    struct realm_incidents *run, const char *method, const char *target, const char *format, ...);

/* Create all objects. */
void realm_incidents_populate(struct realm_incidents *run);

/* Update shop/web to `run->web`. */
void realm_incidents_apply(struct realm_incidents *run);

/* Make one change that harms nothing. `may_roll`: it may replace the pods of shop/web. */
void realm_incidents_change(struct realm_incidents *run, bool may_roll);

#endif
