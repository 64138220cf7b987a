/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rollback property, over random histories of StatefulSets, claims, volumes, Deployments, Jobs,
 * autoscalers and Services (kube_sim_run --rollback). After a rollback has settled:
 *
 *   - no volume's data is gone or attached to another claim, unless the plan said so;
 *   - every object that the plan restores exists, and a recreated claim has its own volume;
 *   - nothing else was deleted or restarted, and no finished Job has run again.
 *
 * The checks read only the API's response and the states; they share no code with the planner.
 *
 * Owner    rollback_sim_run().
 * Thread   one.
 */
#ifndef SIM_CLUSTER_ROLLBACK_SIM_H
#define SIM_CLUSTER_ROLLBACK_SIM_H

#include "sim/cluster/cluster_queries.h"

#define ROLLBACK_SIM_VOLUMES_MAX 256
#define ROLLBACK_SIM_JOBS_MAX 256
#define ROLLBACK_SIM_VIEWS_MAX 4096
#define ROLLBACK_SIM_NAME_MAX 64

/* The data on a PersistentVolume. */
struct kube_sim_volume {
    uint8_t uid[OBJECT_UID_SIZE];
    char claim[ROLLBACK_SIM_NAME_MAX]; /* The last bound claim: "namespace/name". */
    uint64_t moved;                    /* Revision at which it got another claim; 0: never. */
    uint64_t erased;                   /* Revision from which a node may erase it; 0: never. */
    bool is_released;                  /* A node was allowed to erase it. */
};

struct rollback_sim {
    struct kube_sim *kube;
    /* The last request. */
    bool is_waiting;
    unsigned code;
    struct doc answer;
    struct arena arena;
    /* State tracked from the applied entries. */
    uint64_t last_change_ms;
    struct kube_sim_volume volumes[ROLLBACK_SIM_VOLUMES_MAX];
    uint32_t volumes_count;
    uint8_t finished_jobs[ROLLBACK_SIM_JOBS_MAX][OBJECT_UID_SIZE];
    uint32_t finished_count;
    bool is_recording; /* Keep the state after each entry, to find the one before the rollback. */
    struct view *views[ROLLBACK_SIM_VIEWS_MAX];
    uint32_t views_count;
    /* Counts of rollbacks by outcome. */
    uint32_t applied, destructive, declined;
};

/* One applied rollback. */
struct rollback_sim_case {
    const struct view *then, *before, *after;
    const struct doc *plan; /* The response. */
    bool is_confirmed;      /* The request set deleteData. */
    bool was_busy;          /* Controllers were still working on earlier changes. */
    bool is_exact;          /* It restores the whole namespace "shop", without options. */
};

/* Run the seed of `options` and print one line about it. Returns the hash of the run. */
uint64_t rollback_sim_run(const struct kube_sim_options *options, bool *out_is_well);

/* Send a request with a JSON body and wait for the answer. */
__attribute__((format(printf, 4, 5))) void rollback_sim_ask(
    struct rollback_sim *run, const char *method, const char *target, const char *format, ...);

/* rollback_sim_history.c: one random change by a user or an administrator. */
void rollback_sim_change(struct rollback_sim *run);

/* rollback_sim_check.c: track an applied entry, and check the property after a rollback. */
void rollback_sim_observe(
    struct rollback_sim *run, struct cluster_queries *look, const struct change_list *changes);
void rollback_sim_check(struct rollback_sim *run, const struct rollback_sim_case *test);

#endif
