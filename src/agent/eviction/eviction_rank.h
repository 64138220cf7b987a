/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Ranks pods for eviction under node pressure, and builds the eviction message, as the kubelet does
 * (Kubernetes, "Node-pressure Eviction").
 *
 * Owner    the caller's storage.
 * Thread   any: pure functions.
 */
#ifndef AGENT_EVICTION_EVICTION_RANK_H
#define AGENT_EVICTION_EVICTION_RANK_H

#include "agent/eviction/pressure.h"
#include "agent/storage_limits.h"

struct eviction_rank_pod {
    const struct pod_spec *spec;
    const struct pod_use *use; /* What it was measured to use. */
};

/* The place of the pod that goes first: one that uses more than it has requested, of the lowest
 * priority, with the most beyond its request. -1: none may go, as pods on which the cluster rests
 * never do. */
int eviction_rank_choose(
    enum pressure_kind kind, const struct eviction_rank_pod *pods, size_t count);

/* Whether the cluster rests on the pod (priority system-cluster-critical and above). */
bool eviction_rank_spares(const struct pod_spec *spec);

/* Why it goes, in the kubelet's words. */
void eviction_rank_describe(enum pressure_kind kind, const struct host_load *load,
    const struct eviction_rank_pod *pod, char out_message[POD_MESSAGE_MAX]);

#endif
