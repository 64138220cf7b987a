/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Bounds the time that a calm cluster may take to converge by what its work needs.
 *
 * An object may differ from its desired state for STALL_WORK_S. That time starts anew at the end of
 * each wait that the state explains:
 *
 *   - STALL_RECOVERY_S after the last fault;
 *   - the grace period of a terminating pod;
 *   - for one workload: a back-off of its containers, image pulls or Job, as Kubernetes documents
 *     them, and the run time of its Job's containers.
 *
 * New pods could explain waits forever, so the whole cluster must also converge within
 * STALL_TOTAL_S after the recovery, the last back-off and an autoscaler's last step. A missed
 * deadline fails the run.
 *
 * Owner    the caller's storage.
 * Thread   one.
 */
#ifndef SIM_CLUSTER_STALLS_STALL_DETECTOR_H
#define SIM_CLUSTER_STALLS_STALL_DETECTOR_H

#include "sim/cluster/cluster_queries.h"

/* The delays of garbage collection, namespace deletion and autoscalers are 5 s each. */
#define STALL_WORK_S 15
/* The longest back-off of a controller is 30 s, and a missing node's pods are removed after 40 s.
 */
#define STALL_RECOVERY_S 40
/* Includes the 20 s without a write that end a run. A repeated Event doubles its interval, and
 * several of them leave such a gap only at intervals of about a minute. */
#define STALL_TOTAL_S 120

#define STALL_OBJECTS_MAX 512
#define STALL_WORKLOADS_MAX 64
#define STALL_NAME_SIZE 16

/* Times are Unix seconds. */
struct stall_detector {
    int64_t calm_s, recovered_s;
    int64_t grace_end_s, back_off_end_s; /* The latest of any object. */
    uint64_t round;
    struct stall_workload {
        char name[STALL_NAME_SIZE]; /* Its label "app", which is part of its objects' names. */
        int64_t wait_end_s;
    } workloads[STALL_WORKLOADS_MAX];
    uint32_t workloads_count;
    struct stall_object {
        uint8_t uid[OBJECT_UID_SIZE];
        int64_t since_s;
        uint64_t round; /* The last in which it was unconverged. */
    } objects[STALL_OBJECTS_MAX];
    uint32_t objects_count;
};

/* The cluster is calm from now on. */
void stall_detector_init(struct stall_detector *detector, struct kube_sim *kube, bool had_faults);

/* Begin a round of checks, and read the waits from the state. Call it every few seconds. */
void stall_detector_begin_round(struct stall_detector *detector, struct cluster_queries *look);

/* `object` has not converged in this round. */
void stall_detector_note_object(struct stall_detector *detector, struct cluster_queries *look,
    const struct object *object, const char *reason);

/* The cluster has not converged in this round. */
void stall_detector_note_cluster(
    const struct stall_detector *detector, struct kube_sim *kube, const char *reason);

#endif
