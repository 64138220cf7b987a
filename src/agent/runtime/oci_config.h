/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the OCI runtime is told of a container: config.json of its bundle.
 *
 * OCI runtime specification 1.0.2. Defaults (capabilities, mounts, masked paths) are those that
 * Kubernetes' users know from containerd; seccomp.h has what a container may ask of the kernel.
 *
 * Owner    the caller; texts of the input must live until the call returns.
 * Thread   any: pure functions.
 */
#ifndef AGENT_RUNTIME_OCI_CONFIG_H
#define AGENT_RUNTIME_OCI_CONFIG_H

#include "agent/images/image_config.h"
#include "agent/images/image_user.h"
#include "agent/runtime/runtime.h"
#include "base/buffer.h"
#include "base/doc.h"

#define OCI_CONFIG_SIZE_MAX (16u << 20)

/* A device node of the host. */
struct oci_config_device {
    const char *path; /* "/dev/kvm" */
    bool is_block;
    uint32_t major, minor;
    uint32_t mode; /* Permissions. */
    uint32_t uid, gid;
    bool is_read_only;
};

struct oci_config {
    const struct runtime_container *container;
    const struct runtime_sandbox *sandbox;
    const struct image_config *image;
    const struct image_user *user;
    const char *rootfs; /* Path of the mounted root. */
    const char *cgroup; /* Path below each hierarchy, with a slash in front. */
    const char *uts;    /* Pinned namespaces; NULL: the host's. */
    const char *ipc;
    const char *user_namespace; /* With it, the container's IDs from 0 on are these of the host: */
    uint32_t first_id, ids_count;
    const char *pid;   /* The pod's or another container's; NULL: one of its own. */
    const char *shm;   /* The pod's /dev/shm; NULL: the host's. */
    const char *hosts; /* Files for /etc; NULL: the image's. */
    const char *resolv_conf;
    const char *hostname;
    const char *node_name; /* Of the machine, whose name a pod in its network has; NULL: unknown. */
    const char *architecture;     /* Of the machine: "amd64". */
    const char *kernel;           /* Of the machine: its release. */
    struct bytes seccomp;         /* The system's list of allowed calls, or the local profile. */
    const char *message;          /* File for what the container says last; NULL: none. */
    const char *apparmor_profile; /* Loaded in the kernel; NULL: unconfined. */
    long thermal_cpus;            /* CPUs with thermal counters, a side channel that is masked. */
    bool is_cgroup_v2;
    int oom_score_min;       /* Of what this machine lets us set. */
    bool has_swap_limit;     /* Memory and swap can be limited together. */
    bool has_deep_read_only; /* Mounts below a mount can be made read-only with it. */
    uint64_t capabilities;   /* Those that this machine has to give, a bit each. */
    const struct oci_config_device *devices; /* Those that the container has. */
    size_t devices_count;
    struct doc device_edits; /* For cdi_apply(); null: none. */
};

/* Append the text, and return the user that it names, with the groups of devices. ERR_INVALID:
 * there is nothing to run, or an option is none; ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err oci_config_write(const struct oci_config *config, struct buffer *out,
    struct process_user *out_user, struct error *error);

/* Convert CPU shares in [2, 262144] to a cgroup v2 weight in [1, 10000], as the kubelet does. */
static inline long long oci_config_cpu_weight(uint64_t shares)
{
    return shares <= 2        ? 1
           : shares >= 262144 ? 10000
                              : (long long)(1 + (shares - 2) * 9999 / 262142);
}

/* Whether a container with this security context runs under a seccomp profile. */
bool oci_config_has_seccomp(const struct runtime_security *security);

/* Whether the container has a mount of its own there, whatever slashes it is written with. `target`
 * has none at its end. */
bool oci_config_has_mount(const struct runtime_container *container, const char *target);

/* The user and groups that the container runs as: the security context's where it says, else the
 * image's; with `has_own_groups_alone` no groups are the image's. ERR_FORBIDDEN where it must not
 * run as root and would, or might. */
MUST_USE enum err oci_config_user(const struct runtime_security *security,
    const struct image_config *image, struct bytes passwd, struct bytes group,
    struct image_user *out_user, struct error *error);

#endif
