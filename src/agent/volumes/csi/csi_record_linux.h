/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The file `reckon` beside the staging path and each target path of a CSI volume. It says how to
 * undo the mount, and exists from before the first call until that is done. The kubelet's
 * `vol_data.json` is written with it, for other programs, and never read.
 *
 * Thread   any; blocks, but never on a volume's file system.
 */
#ifndef AGENT_VOLUMES_CSI_CSI_RECORD_LINUX_H
#define AGENT_VOLUMES_CSI_CSI_RECORD_LINUX_H

#include "base/arena.h"
#include "base/error.h"

#define CSI_RECORD_LINE_MAX 2048
#define CSI_VOLUMES_MAX 64 /* Per pod. */

/* The lines of the file, in this order. */
struct csi_record {
    char socket[CSI_RECORD_LINE_MAX];
    char handle[CSI_RECORD_LINE_MAX];
    char staging[CSI_RECORD_LINE_MAX]; /* "" if the volume is not staged. */
    char driver[CSI_RECORD_LINE_MAX];
};

/* What vol_data.json also says of a published volume. */
struct csi_record_pod {
    const char *name;      /* Of the PersistentVolume or inline volume. */
    const char *node_name; /* May be NULL. */
    bool is_inline;
};

/* The identity of a volume, as in its records. */
struct csi_kept {
    const char *driver;
    const char *name;    /* The PersistentVolume's name, in the record of a pod. */
    const char *handle;  /* The driver's ID of the volume. */
    const char *staging; /* "" if the volume is not staged. */
};

/* `pod` is NULL for the record of a staging path. */
MUST_USE enum err csi_record_write(const char *directory, const struct csi_record *record,
    const struct csi_record_pod *pod, struct error *error);

/* Fails with ERR_NOT_FOUND if there is no complete record, or with an error from errno. */
MUST_USE enum err csi_record_read(const char *directory, struct csi_record *out_record);

MUST_USE enum err csi_record_remove(const char *directory, struct error *error);

/* Fails with ERR_CONFLICT if the record of any pod refers to the staging path. */
MUST_USE enum err csi_record_check_unpublished(
    const char *root, const char *staging, struct error *error);

/* List the CSI volumes that may be published for the pod, in an array in the arena. */
MUST_USE enum err csi_record_find_published(const char *root, const char *pod_uid,
    struct arena *arena, struct csi_kept **out_volumes, size_t *out_count);

/* List the volumes that may be staged, in an array in the arena.  */
MUST_USE enum err csi_record_find_staged(
    const char *root, struct arena *arena, struct csi_kept **out_volumes, size_t *out_count);

#endif
