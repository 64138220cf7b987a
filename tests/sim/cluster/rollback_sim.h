/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rollback property, over random histories of StatefulSets, claims, volumes, Deployments, Jobs,
 * autoscalers and Services (realm_run --rollback). After a rollback has settled:
 *
 *   - no volume's data is gone or attached to another claim, unless the plan said so;
 *   - every object that the plan restores exists, and a recreated claim has its own volume;
 *   - nothing else was deleted or restarted, and no finished Job has run again.
 *
 * The checks read only the API's response and the states; they share no code with the planner.
 *
 * Owner    realm_rollback_run().
 * Thread   one.
 */
#ifndef SIM_CLUSTER_ROLLBACK_SIM_H
#define SIM_CLUSTER_ROLLBACK_SIM_H

#include "sim/cluster/cluster_queries.h"

#define REALM_ROLLBACK_VOLUMES_MAX 256
#define REALM_ROLLBACK_JOBS_MAX 256
#define REALM_ROLLBACK_VIEWS_MAX 4096
#define REALM_ROLLBACK_NAME_MAX 64

/* The data on a PersistentVolume. */
struct realm_volume {
    uint8_t uid[OBJECT_UID_SIZE];
    char claim[REALM_ROLLBACK_NAME_MAX]; /* The last bound claim: "namespace/name". */
    uint64_t moved;                      /* Revision at which it got another claim; 0: never. */
    uint64_t erased;                     /* Revision from which a node may erase it; 0: never. */
    bool is_released;                    /* A node was allowed to erase it. */
};

struct realm_rollback {
    struct realm *realm;
    /* The last request. */
    bool is_waiting;
    unsigned code;
    struct doc answer;
    struct arena arena;
    /* State tracked from the applied entries. */
    uint64_t last_change_ms;
    struct realm_volume volumes[REALM_ROLLBACK_VOLUMES_MAX];
    uint32_t volumes_count;
    uint8_t finished_jobs[REALM_ROLLBACK_JOBS_MAX][OBJECT_UID_SIZE];
    uint32_t finished_count;
    bool is_recording; /* Keep the state after each entry, to find the one before the rollback. */
    struct view *views[REALM_ROLLBACK_VIEWS_MAX];
    uint32_t views_count;
    /* Counts of rollbacks by outcome. */
    uint32_t applied, destructive, declined;
};

/* One applied rollback. */
struct realm_rollback_case {
    const struct view *then, *before, *after;
    const struct doc *plan; /* The response. */
    bool is_confirmed;      /* The request set deleteData. */
    bool was_busy;          /* Controllers were still working on earlier changes. */
    bool is_exact;          /* It restores the whole namespace "shop", without options. */
};

/* Run the seed of `options` and print one line about it. Returns the hash of the run. */
uint64_t realm_rollback_run(const struct realm_options *options, bool *out_is_well);

/* Send a request with a JSON body and wait for the answer. */
__attribute__((format(printf, 4, 5))) void realm_rollback_ask(
    struct realm_rollback *run, const char *method, const char *target, const char *format, ...);

/* rollback_sim_history.c: one random change by a user or an administrator. */
void realm_rollback_change(struct realm_rollback *run);

/* rollback_sim_check.c: track an applied entry, and check the property after a rollback. */
void realm_rollback_observe(
    struct realm_rollback *run, struct realm_look *look, const struct change_list *changes);
void realm_rollback_check(struct realm_rollback *run, const struct realm_rollback_case *test);

#endif
