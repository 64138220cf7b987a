/* SPDX-License-Identifier: Apache-2.0 */
/*
 * User namespaces of pods (hostUsers: false). The IDs 0 to 65535 of a pod are a range of the host's
 * that no other pod has.
 *
 * A pod's user namespace is created together with its network namespace, which it must own. The
 * sandbox finds it from there, maps its IDs and adds the UTS and IPC namespaces. Images and volumes
 * keep their owners on disk, through ID-mapped mounts.
 *
 *   RANGES/NUMBER                 symbolic link to the UID of the pod that has the range
 *   USER_NAMESPACE_MOUNTS/ID/     the mounts of a container, where its root user can reach them
 *
 * Owner    nothing is kept between calls.
 * Thread   any; these block.
 * Limit    USER_NAMESPACE_RANGES pods.
 */
#ifndef AGENT_RUNTIME_USER_NAMESPACE_LINUX_H
#define AGENT_RUNTIME_USER_NAMESPACE_LINUX_H

#include "agent/images/folder_linux.h"

#define USER_NAMESPACE_IDS 65536u
#define USER_NAMESPACE_FIRST_ID 0x70000000u /* Above the ranges of useradd and systemd. */
#define USER_NAMESPACE_RANGES 4000u
#define USER_NAMESPACE_MOUNTS "/run/reckon-userns"

/* Create a network namespace in a new user namespace, and pin it on the existing file `path`. */
MUST_USE enum err user_namespace_pin_network(const char *path, struct error *error);

struct user_namespace_pod {
    const char *ranges; /* The directory RANGES. */
    const char *pod_uid;
    const char *netns;
    const char *hostname;
    const char *user, *uts, *ipc; /* Where these namespaces are pinned. */
};

/* Reserve an ID range for the pod and pin its user, UTS and IPC namespaces. Idempotent. */
MUST_USE enum err user_namespace_set_up(const struct user_namespace_pod *pod, struct error *error);

/* The host's ID of the pod's root user; 0 if the pod has no range. */
uint32_t user_namespace_first_id(const char *ranges, const char *pod_uid);

/* Free the pod's range, if it has one. */
MUST_USE enum err user_namespace_release(
    const char *ranges, const char *pod_uid, struct error *error);

/* -- Mounts of a container --------------------------------------------------------------------- */

/* Create the directory of container `id`, whose user namespace is pinned at `user`. */
MUST_USE enum err user_namespace_add_container(
    const char *id, const char *user, uint32_t first_id, struct error *error);

/* The host's ID of the container's root user; 0 if it has no user namespace. */
uint32_t user_namespace_container_root(const char *id);

enum user_namespace_mapping {
    USER_NAMESPACE_AS_IT_IS,
    USER_NAMESPACE_MAPPED, /* Files of the host's ID n belong to the container's ID n. */
};

/* Mount `source` and what is mounted below it as `name` in the container's directory. */
MUST_USE enum err user_namespace_mount(const char *id, const char *source, const char *name,
    enum user_namespace_mapping mapping, char out_path[FOLDER_PATH_MAX], struct error *error);

/* Unmount everything and remove the directory, if there is one. No mounted file is removed. */
MUST_USE enum err user_namespace_remove_container(const char *id, struct error *error);

#endif
