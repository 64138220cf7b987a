/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Control groups of pods, version 1 and 2.
 *
 * A pod's group is PARENT/POD in every hierarchy of version 1, or in the one of version 2; its
 * containers' groups, made by the OCI runtime, lie in it. That of a pod without CPU requests and
 * without limits is PARENT/besteffort/POD. Where systemd has delegated CGROUP_UNIT, the default
 * parent stands for CGROUP_UNIT/pods.
 *
 * Owner    create/destroy.
 * Thread   any; these block shortly.
 */
#ifndef AGENT_RUNTIME_CGROUP_LINUX_H
#define AGENT_RUNTIME_CGROUP_LINUX_H

#include <stdbool.h>

#include "agent/runtime/runtime.h"

#define CGROUP_PATH_MAX 512 /* Below a hierarchy, with the terminating NUL. */
#define CGROUP_PARENT_DEFAULT "reckon"
#define CGROUP_UNIT "reckon.slice/reckon-pods.service"

struct cgroup;

/* See what is mounted below /sys/fs/cgroup. `parent` is the name of the group above all pods, "a"
 * or "a/b". ERR_UNSUPPORTED where cpu, memory and pids cannot be limited. */
MUST_USE enum err cgroup_create(
    const char *parent, struct cgroup **out_cgroup, struct error *error);

/* Leaves NULL; accepts NULL inside. The groups stay. */
void cgroup_destroy(struct cgroup **cgroup);

bool cgroup_is_v2(const struct cgroup *cgroup);

/* Where the hierarchy with this controller is mounted; NULL: there is none. */
const char *cgroup_mount(const struct cgroup *cgroup, const char *controller);

bool cgroup_has_swap_limit(const struct cgroup *cgroup);

/* "/PARENT/POD" or "/PARENT/POD/CONTAINER"; `container` may be NULL. */
void cgroup_path(const struct cgroup *cgroup, const char *pod_uid, const char *container,
    char out_path[CGROUP_PATH_MAX]);

/* Make the pod's group with the sandbox's limits. */
MUST_USE enum err cgroup_make_pod(
    struct cgroup *cgroup, const struct runtime_sandbox *sandbox, struct error *error);

/* Make the group `path` in the hierarchy of the hugetlb controller, and set its limits. Does
 * nothing without page sizes. ERR_UNSUPPORTED if pages are requested and there is no such
 * controller. */
MUST_USE enum err cgroup_limit_huge_pages(struct cgroup *cgroup, const char *path,
    const struct runtime_huge_pages *pages, struct error *error);

/* As of runtime_ops.resize. It can be repeated after a failure. */
MUST_USE enum err cgroup_resize(
    struct cgroup *cgroup, const struct runtime_resize *resize, struct error *error);

/* Make the group `path`, in a pod's, and put the process into it. */
MUST_USE enum err cgroup_put(struct cgroup *cgroup, const char *path, int pid, struct error *error);

/* Move a container's conmon out of the agent's unit into CGROUP_UNIT, if that is in use. */
MUST_USE enum err cgroup_put_monitor(struct cgroup *cgroup, int pid, struct error *error);

/* Whether there is a group `path`. */
bool cgroup_has(const struct cgroup *cgroup, const char *path);

/* Whether a process lives in the group `path` itself. */
bool cgroup_has_process(const struct cgroup *cgroup, const char *path);

/* Kill every process in the group `path` and below, and remove the groups. Success where there are
 * none; ERR_BUSY where processes do not go. */
MUST_USE enum err cgroup_remove(struct cgroup *cgroup, const char *path, struct error *error);

/* The same for all pods and their parent. */
MUST_USE enum err cgroup_remove_all(struct cgroup *cgroup, struct error *error);

/* Whether a process of the container's group was killed for want of memory. */
bool cgroup_was_out_of_memory(struct cgroup *cgroup, const char *path);

/* The bytes of memory that the group `path` uses, without files that were not used lately, and its
 * processes; 0 for what cannot be read, as it goes meanwhile for example. */
void cgroup_measure(
    struct cgroup *cgroup, const char *path, uint64_t *out_memory, uint64_t *out_processes);

/* The same for all pods together. */
void cgroup_measure_all_pods(struct cgroup *cgroup, uint64_t *out_memory, uint64_t *out_processes);

/* Limit all pods together; 0 is no limit. A parent other than the default then keeps the limit that
 * it has, which may be the administrator's. ERR_BUSY if the pods use more memory: the kernel would
 * kill them. */
MUST_USE enum err cgroup_limit_all_pods(
    struct cgroup *cgroup, int64_t memory, int64_t pids, struct error *error);

/* Remove the group above all pods where nothing is in it any more. */
void cgroup_remove_parent(struct cgroup *cgroup);

#endif
