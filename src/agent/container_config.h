/* SPDX-License-Identifier: Apache-2.0 */
/*
 * From a container's spec to what the runtime is asked for: command, limits, security.
 *
 * Owner    the arena.
 * Thread   any: pure functions.
 */
#ifndef AGENT_CONTAINER_CONFIG_H
#define AGENT_CONTAINER_CONFIG_H

#include "agent/pod_spec.h"
#include "agent/runtime/runtime.h"
#include "base/arena.h"
#include "base/error.h"

/* Fill in all that the spec says of container `i` but image, mounts and paths. `env` is its whole
 * environment. ERR_NO_MEMORY; ERR_INVALID names the field. */
MUST_USE enum err container_config_fill(const struct pod_spec *spec, uint32_t i,
    const char *const *env, size_t env_count, struct arena *arena,
    struct runtime_container *out_container, struct error *error);

/* The same for what the pod's containers share: limits and names; not netns, hosts, resolv.conf. */
MUST_USE enum err container_config_fill_sandbox(const struct pod_spec *spec, struct arena *arena,
    struct runtime_sandbox *out_sandbox, struct error *error);

/* The cgroup limits of a container in a pod's spec, without id and name, and those of a pod's spec.
 */
struct runtime_limits container_config_limits(const struct pod_spec *spec, uint32_t index);
struct runtime_limits container_config_pod_limits(const struct doc *spec);

/* Whether a container of the pod asks for an AppArmor profile other than Unconfined. */
bool container_config_needs_apparmor(const struct pod_spec *spec);

/* c_string_check() of all that the pod's network and sandbox are made from. Volumes and containers
 * are checked when they are set up, so that the error shows where a kubelet's would. */
MUST_USE enum err container_config_check_pod(const struct pod_spec *spec, struct error *error);

/* A copy of an array of texts, ended by NULL, with $(NAME) expanded from `env`; NULL in `out_list`
 * where there is none. */
MUST_USE enum err container_config_list(const struct doc *array, const char *const *env,
    size_t env_count, struct arena *arena, const char *const **out_list);

#endif
