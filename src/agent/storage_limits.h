/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How much a pod may write to its node's disk: the sizeLimit of each emptyDir, and what its
 * containers have as limits of ephemeral-storage.
 *
 * Owner    the caller's storage.
 * Thread   any: pure functions.
 */
#ifndef AGENT_STORAGE_LIMITS_H
#define AGENT_STORAGE_LIMITS_H

#include "agent/pod_life.h"
#include "agent/volumes/volumes.h"

/* What was measured; what was not is 0. */
struct pod_use {
    uint64_t volumes[VOLUMES_COUNT_MAX]; /* In bytes, by their places in the spec. */
    struct runtime_use containers[POD_SPEC_CONTAINERS_MAX]; /* By number. */
    uint64_t volume_inodes;                                 /* Of all emptyDirs on disk. */
    uint64_t memory; /* Of the pod's cgroup, with what exited containers left in a tmpfs. */
};

/* Whether the pod has any such limit. */
bool storage_limits_are_set(const struct pod_spec *spec);

/* Whether one of them is that of a container. */
bool storage_limits_are_of_containers(const struct pod_spec *spec);

/* Whether the pod has written more than one of them allows: `out_message` says which, in the
 * kubelet's words. */
bool storage_limits_are_exceeded(
    const struct pod_spec *spec, const struct pod_use *use, char out_message[POD_MESSAGE_MAX]);

#endif
