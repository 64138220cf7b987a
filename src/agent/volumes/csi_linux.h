/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Volumes of CSI drivers (Container Storage Interface, version 1): a driver listens on this machine
 * and mounts them.
 *
 * Paths are the kubelet's, as drivers' manifests expect them, below the folder `root`:
 *
 *   plugins/DRIVER/csi.sock                                       where the driver listens
 *   plugins/kubernetes.io/csi/DRIVER/VOLUME/globalmount           once per node
 *   pods/UID/volumes/kubernetes.io~csi/VOLUME/mount               once per pod
 *
 * Beside the last one stands `reckon`, which says how to undo it, whatever happens to the agent.
 *
 * Thread   any; blocks. What is done for one volume is done one after the other.
 * Promise  a call that was made before changes nothing.
 */
#ifndef AGENT_VOLUMES_CSI_LINUX_H
#define AGENT_VOLUMES_CSI_LINUX_H

#include "agent/volumes/grpc_call_linux.h"
#include "base/arena.h"
#include "base/doc.h"
#include "base/error.h"

#define CSI_ROOT "/var/lib/kubelet"
#define CSI_VOLUMES_MAX 64 /* Of a pod. */

/* Create `root` and the directories in it that drivers' manifests expect the kubelet to create. */
MUST_USE enum err csi_create_root(const char *root, struct error *error);

/* How a driver is reached. */
struct csi_driver_way {
    const char *root;   /* CSI_ROOT. */
    const char *socket; /* Where it listens; NULL: in its folder above, and at the end of a
                           volume where it did when that began. */
    const struct grpc_stop *stop; /* Ends what is asked of it; NULL: nothing does. */
};

struct csi_volume {
    struct csi_driver_way way;
    const char *pod_uid;
    const char *name;       /* The PersistentVolume's. */
    const struct doc *spec; /* Its specification. */
    bool is_read_only;
    bool is_inline;               /* It is this pod's alone, and never staged. */
    const struct doc *attributes; /* That the driver is told at the pod's mount; NULL: its own. */
    const struct doc *attachment; /* What the attacher says of it; NULL: nothing. */
    const struct doc *stage_secrets, *publish_secrets, *expand_secrets; /* NULL: none. */
    int64_t group; /* Whose the files are to be, where the driver can see to that; VOLUME_NO_GROUP:
                      nobody's. */
};

struct csi_mount {
    const char *path; /* Where it is; of the arena. */
    bool has_group;   /* The driver has seen to the group. */
};

/* Have the driver mount the volume for the pod. ERR_IO: the driver refuses, with its words;
 * ERR_NOT_FOUND: it does not listen. */
MUST_USE enum err csi_publish(const struct csi_volume *volume, struct arena *arena,
    struct csi_mount *out_mount, struct error *error);

/* Have the driver give the files of a mounted volume all `size` bytes; nothing where it need not.
 * Errors as above. */
MUST_USE enum err csi_expand(
    const struct csi_volume *volume, uint64_t size, struct arena *arena, struct error *error);

/* A volume that a driver has mounted for a pod. */
struct csi_kept {
    const char *driver;
    const char *name;   /* The PersistentVolume's. */
    const char *handle; /* The driver's ID of the volume; NULL if unknown. */
};

/* What drivers have mounted for the pod. ERR_TOO_MANY, ERR_NO_MEMORY. */
MUST_USE enum err csi_find(const char *root, const char *pod_uid, struct arena *arena,
    struct csi_kept out_volumes[CSI_VOLUMES_MAX], size_t *out_count);

/* Have the driver take back the pod's volume `name`. Errors as of csi_publish(). */
MUST_USE enum err csi_unpublish(const struct csi_driver_way *way, const char *name,
    const char *pod_uid, struct arena *arena, struct error *error);

#endif
