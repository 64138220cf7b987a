/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Many Deployments in the namespace "default" that start in one log entry, and lose their pods in
 * one entry. Their reconciles then compete for whatever they share, such as a quota.
 *
 * These functions do nothing unless the seed's profile has a burst.
 *
 * Thread   one.
 */
#ifndef SIM_CLUSTER_PROFILE_WORKLOAD_BURST_H
#define SIM_CLUSTER_PROFILE_WORKLOAD_BURST_H

#include "sim/cluster/kube_sim.h"

/* In an early burst, now and then start the Deployments or delete their pods. Does not wait. */
void workload_burst_act(struct kube_sim *kube, const struct view *view);

/* In a converged cluster, start the Deployments and delete their pods. With --rollback, also delete
 * the Deployments and roll that back. The pods must be ready within seconds each time, and the
 * quotas must then report the right usage. Time passes. */
void workload_burst_check(struct kube_sim *kube);

#endif
