/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Mounts volumes through CSI drivers (Container Storage Interface, version 1) on this machine. The
 * paths below `root` are the kubelet's, which drivers' manifests expect:
 *
 * plugins/DRIVER/csi.sock                               the driver's socket
 * plugins/kubernetes.io/csi/DRIVER/VOLUME/globalmount   staged once per node
 * pods/UID/volumes/kubernetes.io~csi/VOLUME/mount       published once per pod
 *
 * A file `reckon` next to each pod mount records how to undo it, even after the agent restarts.
 *
 * Thread   any; blocks. Calls for one volume must not overlap.
 * Promise  calls are idempotent.
 */
#ifndef AGENT_VOLUMES_CSI_LINUX_H
#define AGENT_VOLUMES_CSI_LINUX_H

#include "agent/volumes/grpc_call_linux.h"
#include "base/arena.h"
#include "base/doc.h"
#include "base/error.h"

#define CSI_ROOT "/var/lib/kubelet"
#define CSI_VOLUMES_MAX 64 /* Per pod. */

/* Create `root` and the directories in it that drivers' manifests expect the kubelet to create. */
MUST_USE enum err csi_create_root(const char *root, struct error *error);

/* How a driver is reached. */
struct csi_driver_way {
    const char *root; /* CSI_ROOT. */
    /* If NULL, mounting uses the default path, and unmounting the recorded one. */
    const char *socket;
    const struct grpc_stop *stop; /* Cancels calls; may be NULL. */
    bool is_optional; /* If the driver fails to unmount a volume, do it without the driver. */
};

struct csi_volume {
    struct csi_driver_way way;
    const char *pod_uid;
    const char *name;       /* The PersistentVolume's name. */
    const struct doc *spec; /* The PersistentVolume's spec. */
    bool is_read_only;
    bool is_inline; /* An ephemeral inline volume, which is never staged. */
    /* The volume context for publishing. If NULL, the volume's own attributes are used. */
    const struct doc *attributes;
    const struct doc *attachment; /* The attachment metadata, or NULL. */
    const struct doc *stage_secrets, *publish_secrets, *expand_secrets; /* NULL: none. */
    int64_t group; /* The fsGroup, for drivers that can apply it, or VOLUME_NO_GROUP. */
};

struct csi_mount {
    const char *path; /* The mount point, allocated in the arena. */
    bool has_group;   /* The driver has applied the fsGroup. */
};

/* Stage and publish the volume for the pod. Fails with ERR_IO and the driver's message, or with
 * ERR_NOT_FOUND if the driver is not listening. */
MUST_USE enum err csi_publish(const struct csi_volume *volume, struct arena *arena,
    struct csi_mount *out_mount, struct error *error);

/* Expand a mounted volume to `size` bytes, if the driver supports node expansion. Fails like
 * csi_publish(). */
MUST_USE enum err csi_expand(
    const struct csi_volume *volume, uint64_t size, struct arena *arena, struct error *error);

/* A volume that a driver has mounted for a pod. */
struct csi_kept {
    const char *driver;
    const char *name;   /* The PersistentVolume's name. */
    const char *handle; /* The driver's ID of the volume; NULL if unknown. */
};

/* List the pod's mounted CSI volumes. Fails with ERR_TOO_MANY or ERR_NO_MEMORY. */
MUST_USE enum err csi_find(const char *root, const char *pod_uid, struct arena *arena,
    struct csi_kept out_volumes[CSI_VOLUMES_MAX], size_t *out_count);

/* Unpublish the pod's volume `name`, and unstage it unless it is shared. Fails like
 * csi_publish(). */
MUST_USE enum err csi_unpublish(const struct csi_driver_way *way, const char *name,
    const char *pod_uid, struct arena *arena, struct error *error);

#endif
