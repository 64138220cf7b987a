/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One look at the whole cluster's state: what the checks of a realm ask of it.
 *
 * Owner    the caller's storage; documents belong to the look.
 */
#ifndef SIM_CLUSTER_REALM_LOOK_H
#define SIM_CLUSTER_REALM_LOOK_H

#include "controllers/pod_facts.h"
#include "schema/tree.h"
#include "sim/cluster/realm.h"

struct realm_look {
    struct realm *realm;
    const struct view *view;
    struct arena arena;
};

struct realm_counts {
    int64_t active, ready, terminating, finished;
};

/* A Deployment's ReplicaSets, taken together. */
struct realm_rollout {
    bool is_recreated; /* It has no bounds. */
    int64_t wanted;    /* Their sizes, summed up. */
    int64_t left;      /* Ready pods that stay at these sizes, those that fell just now too. */
    int64_t most, least;
};

void realm_look_init(struct realm_look *look, struct realm *realm, const struct view *view);
void realm_look_deinit(struct realm_look *look);

struct doc realm_read(struct realm_look *look, const struct object *object);

/* Whether it is one of a resource, such as "pods"; NULL is none. */
bool realm_is_of(const struct object *object, const char *resource);

/* What is wrong with the cluster: the run ends. */
__attribute__((format(printf, 2, 3))) void realm_report(
    struct realm_look *look, const char *format, ...);

struct bytes realm_label(const struct doc *doc, const char *key);

/* The controller of `doc`, if it is there; `out_kind` is empty where it has none. */
const struct object *realm_controller(
    struct realm_look *look, const struct doc *doc, struct bytes *out_kind);

/* Whether a Job has that condition, such as "Complete". */
bool realm_job_is(const struct doc *job, const char *condition);

/* The node that a pod is on or, as a DaemonSet's are from the beginning, meant for. */
struct bytes realm_node_of(const struct doc *pod);

/* Ready pods in the namespace "default" with the label app=`name`. */
int64_t realm_count_ready(struct realm_look *look, struct bytes name);

/* The next object that is a pod; NULL: none. */
struct object *realm_next_pod(struct index_walk *walk);

/* Whether a pod runs, is ready, and stays. */
bool realm_is_serving(const struct object *pod);

/* Note the pods that have stopped serving without a decision of their controller. */
void realm_note_falls(struct realm_look *look, const struct change_list *changes);

/* Pods of an owner that did so just now: whoever decided at that moment could not know. */
int64_t realm_count_fallen(struct realm_look *look, const struct object *owner);

/* The pods of an owner. */
struct realm_counts realm_count(struct realm_look *look, const struct object *owner);

struct realm_rollout realm_rollout_of(
    struct realm_look *look, const struct object *owner, const struct doc *deployment);

/* All objects of a resource, such as "pods", in all namespaces. */
void realm_list(struct realm_look *look, const char *resource, struct view_list *out_list);

/*
 * Check the progress of a requested rollback, given the number of objects that the last entry
 * changed.
 */
void realm_back_look(struct realm_look *look, uint32_t changes);

/* Check what an entry takes away and gives. */
void realm_check_bounds(struct realm_look *look, const struct change_list *changes);

#endif
