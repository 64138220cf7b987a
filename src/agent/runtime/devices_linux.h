/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The host device nodes that a container gets: its block volumes, or all devices if it is
 * privileged.
 *
 * Owner    the arena.
 * Thread   any; blocks briefly.
 */
#ifndef AGENT_RUNTIME_DEVICES_LINUX_H
#define AGENT_RUNTIME_DEVICES_LINUX_H

#include "agent/runtime/oci_config.h"
#include "base/arena.h"

/* List the devices below `dir` ("/dev") recursively, except for the terminals, shared memory and
 * message queues, which are private to each container. */
MUST_USE enum err devices_linux_list(const char *dir, struct arena *arena,
    const struct oci_config_device **out_devices, size_t *out_count, struct error *error);

/* Add the container's block volumes, replacing devices with the same path. Fails with ERR_NOT_FOUND
 * if one is missing, and ERR_INVALID if it is not a block device. */
MUST_USE enum err devices_linux_add(const struct runtime_container *container, struct arena *arena,
    const struct oci_config_device **devices, size_t *count, struct error *error);

#endif
