/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The memory of the container in which the node itself runs. /proc/meminfo describes the whole
 * machine there, but the root of the cgroup mount is the container's own cgroup.
 *
 * Thread   any; blocks for a moment.
 */
#ifndef AGENT_HOST_CONTAINER_MEMORY_LINUX_H
#define AGENT_HOST_CONTAINER_MEMORY_LINUX_H

#include <stdbool.h>
#include <stdint.h>

struct container_memory {
    int64_t limit, used, inactive_file; /* In bytes. */
};

/* Returns false unless the root of `cgroup_root` (v1 or v2) has a limit below `machine_size`. */
bool container_memory_read(
    const char *cgroup_root, int64_t machine_size, struct container_memory *out_memory);

#endif
