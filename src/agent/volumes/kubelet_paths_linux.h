/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shows a pod's data volumes where the kubelet has them, for backup tools and the like:
 *
 *   ROOT/pods/UID/volumes/kubernetes.io~PLUGIN/NAME
 *
 * These are bind mounts of the volumes in the agent's data directory. CSI drivers mount their
 * volumes there themselves.
 *
 * Thread   any; blocks.
 * Promise  no file below ROOT is ever deleted: mounts are undone, and empty directories removed.
 */
#ifndef AGENT_VOLUMES_KUBELET_PATHS_LINUX_H
#define AGENT_VOLUMES_KUBELET_PATHS_LINUX_H

#include "base/error.h"

enum kubelet_plugin { KUBELET_EMPTY_DIR, KUBELET_LOCAL_VOLUME, KUBELET_NFS, KUBELET_PLUGINS };

struct kubelet_path {
    const char *root; /* CSI_ROOT. */
    const char *pod_uid;
    enum kubelet_plugin plugin;
    const char *name; /* Of the PersistentVolume, or else of the pod's volume. */
};

/* Create ROOT/pods/UID. Velero's node agent exits if a running pod lacks it. */
MUST_USE enum err kubelet_paths_add_pod(const char *root, const char *pod_uid, struct error *error);

/* Mount the directory `source` at the path, unless something is mounted there. */
MUST_USE enum err kubelet_paths_bind(
    const struct kubelet_path *path, const char *source, struct error *error);

/* Undo all of the pod's mounts, except those of CSI drivers, and remove its empty directories. */
MUST_USE enum err kubelet_paths_unbind(const char *root, const char *pod_uid, struct error *error);

#endif
