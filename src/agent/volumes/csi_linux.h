/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Mounts volumes through CSI drivers (Container Storage Interface, version 1) on this machine. The
 * paths below `root` are the kubelet's, which drivers' manifests expect:
 *
 * plugins/DRIVER/csi.sock                               the driver's socket
 * plugins/kubernetes.io/csi/DRIVER/HASH/globalmount     staged once per node
 * pods/UID/volumes/kubernetes.io~csi/VOLUME/mount       published once per pod
 *
 * HASH is the SHA-256 of the volume handle. Each mount has a record (csi_record_linux.h).
 *
 * Thread   any; blocks. Calls for one volume must not overlap.
 * Promise  calls are idempotent.
 */
#ifndef AGENT_VOLUMES_CSI_LINUX_H
#define AGENT_VOLUMES_CSI_LINUX_H

#include "agent/volumes/csi/csi_outcome.h"
#include "agent/volumes/csi/csi_record_linux.h"
#include "agent/volumes/grpc_call_linux.h"
#include "base/arena.h"
#include "base/doc.h"
#include "base/error.h"

#define CSI_ROOT "/var/lib/kubelet"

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
    const char *staging;    /* Used if the driver stages its volumes. */
    const char *node_name;  /* For vol_data.json; may be NULL. */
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

/* Fails with ERR_INVALID if the driver, name or handle is missing or cannot be recorded. */
MUST_USE enum err csi_check(const struct csi_kept *volume, struct error *error);

/* Where the kubelet stages the volume. Returns NULL if out of memory. */
const char *csi_staging_path(const char *root, const struct csi_kept *volume, struct arena *arena);

/* Where the pod's volume `name` is published. Returns NULL if out of memory. */
const char *csi_target_path(
    const char *root, const char *pod_uid, const char *name, struct arena *arena);

/* Stage the volume, if its driver does that. After a final error the record is removed, unless the
 * volume `was_staged` before. `error` is set unless the outcome is CSI_OUTCOME_DONE. */
enum csi_outcome csi_stage(
    const struct csi_volume *volume, bool was_staged, struct arena *arena, struct error *error);

/* Publish the staged volume for the pod. Fails with ERR_IO and the driver's message, or with
 * ERR_NOT_FOUND if the driver is not listening. */
MUST_USE enum err csi_publish(const struct csi_volume *volume, struct arena *arena,
    struct csi_mount *out_mount, struct error *error);

/* Expand a published volume to `size` bytes, if the driver supports node expansion. */
enum csi_outcome csi_expand(
    const struct csi_volume *volume, uint64_t size, struct arena *arena, struct error *error);

/* Unpublish the pod's volume `name`. Fails like csi_publish(). */
MUST_USE enum err csi_unpublish(const struct csi_driver_way *way, const char *name,
    const char *pod_uid, struct arena *arena, struct error *error);

/* Unstage the volume at `staging`. This fails while the record of a pod still refers to it. */
enum csi_outcome csi_unstage(const struct csi_driver_way *way, const char *staging,
    struct arena *arena, struct error *error);

#endif
