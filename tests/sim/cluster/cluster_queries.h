/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Queries on one view of the cluster state, shared by the simulation's checks.
 *
 * Owner    the caller's storage; returned documents live until cluster_queries_deinit().
 */
#ifndef SIM_CLUSTER_CLUSTER_QUERIES_H
#define SIM_CLUSTER_CLUSTER_QUERIES_H

#include "controllers/pod_facts.h"
#include "schema/tree.h"
#include "sim/cluster/kube_sim.h"

struct cluster_queries {
    struct kube_sim *kube;
    const struct view *view;
    struct arena arena;
};

struct kube_sim_counts {
    int64_t active, ready, terminating, finished;
};

/* A Deployment's ReplicaSets, taken together. */
struct kube_sim_rollout {
    bool is_recreated; /* The strategy is Recreate. */
    int64_t wanted;    /* The sum of their spec.replicas. */
    int64_t left;      /* Ready or recently ready pods that remain at these sizes. */
    int64_t most, least;
};

void cluster_queries_init(
    struct cluster_queries *look, struct kube_sim *kube, const struct view *view);
void cluster_queries_deinit(struct cluster_queries *look);

struct doc kube_sim_read(struct cluster_queries *look, const struct object *object);

/* Whether the object belongs to `resource`, such as "pods". False for NULL. */
bool kube_sim_is_of(const struct object *object, const char *resource);

/* Report a violated invariant, which ends the run. */
__attribute__((format(printf, 2, 3))) void kube_sim_report(
    struct cluster_queries *look, const char *format, ...);

struct bytes kube_sim_label(const struct doc *doc, const char *key);

/* Returns the controller of `doc`, or NULL. `out_kind` is empty without a controller reference. */
const struct object *kube_sim_controller(
    struct cluster_queries *look, const struct doc *doc, struct bytes *out_kind);

/* Whether a Job has that condition, such as "Complete". */
bool kube_sim_job_is(const struct doc *job, const char *condition);

/* Returns the pod's node, or the target node of a DaemonSet pod that is not bound yet. */
struct bytes kube_sim_node_of(const struct doc *pod);

/* The Unix time of a timestamp in an object. */
int64_t kube_sim_seconds_of(struct bytes timestamp);

/* Ready pods in `namespace` with the label app=`name`; with any label if `name` is empty. */
int64_t kube_sim_count_ready(
    struct cluster_queries *look, struct bytes namespace, struct bytes name);

/* Ready pods that a PodDisruptionBudget selects. */
int64_t kube_sim_count_healthy(struct cluster_queries *look, const struct doc *budget);

/* The next object that is a pod; NULL: none. */
struct object *kube_sim_next_pod(struct index_walk *walk);

/* Whether the pod is ready and neither finished nor terminating. */
bool kube_sim_is_serving(const struct object *pod);

/* Note the pods that have stopped serving without a decision of their controller. */
void kube_sim_note_falls(struct cluster_queries *look, const struct change_list *changes);

/* Count the owner's pods that became unready too recently for its controller to know. */
int64_t kube_sim_count_fallen(struct cluster_queries *look, const struct object *owner);

/* Count an owner's pods by state. */
struct kube_sim_counts kube_sim_count(struct cluster_queries *look, const struct object *owner);

struct kube_sim_rollout kube_sim_rollout_of(
    struct cluster_queries *look, const struct object *owner, const struct doc *deployment);

/* All objects of a resource, such as "pods", in all namespaces. */
void kube_sim_list(struct cluster_queries *look, const char *resource, struct view_list *out_list);

/*
 * Check the progress of a requested rollback, given the number of objects that the last entry
 * changed.
 */
void rollback_client_look(struct cluster_queries *look, uint32_t changes);

/* Check the limits on the pods that an entry creates, binds and deletes. */
void kube_sim_check_bounds(struct cluster_queries *look, const struct change_list *changes);

#endif
