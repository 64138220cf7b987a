/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The volumes of a node's pods on the host's file systems.
 *
 *   DATA/volumes/<pod uid>/<volume>/              what containers mount
 *   DATA/volumes/<pod uid>/..paths/<container>-<n>  mounts of subPaths
 *
 * Data volumes are also at the kubelet's paths (kubelet_paths_linux.h).
 *
 * Secrets and tokens are kept in memory (a tmpfs per volume), all else on disk. A pod's fsGroup
 * owns what is made here, not what is below a hostPath.
 *
 * Tokens are asked for again when four fifths of their time, or a day, has passed; until then a
 * refresh() writes the one that is there.
 *
 * Owner    volumes_host_create(); destroyed through its ops.
 * Thread   loop thread; what blocks runs on a worker of its own, measurements on another one.
 * Limit    VOLUMES_HOST_MEMORY_MAX bytes of objects asked for at a time by one pod. An emptyDir on
 *          disk may grow beyond its sizeLimit: who asks measure() sees it.
 */
#ifndef AGENT_VOLUMES_VOLUMES_HOST_H
#define AGENT_VOLUMES_VOLUMES_HOST_H

#include "agent/volumes/volumes.h"

#define VOLUMES_HOST_MEMORY_MAX (128u << 20)

/* Makes DATA/volumes where it is missing. ERR_IO, ERR_TOO_BIG (the path), ERR_NO_MEMORY. */
MUST_USE enum err volumes_host_create(
    struct env *env, const char *data_dir, struct volumes **out_volumes, struct error *error);

/* Fetch all tokens again whenever `*incarnation`, which outlives `volumes`, changes: a restored
 * cluster may lack the key that signed them. */
void volumes_host_follow_incarnation(struct volumes *volumes, const uint64_t *incarnation);

#endif
