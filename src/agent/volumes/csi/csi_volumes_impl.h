/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the files csi_volumes*.c share.
 *
 * Owner    csi_volumes.c.
 * Thread   loop thread.
 */
#ifndef AGENT_VOLUMES_CSI_CSI_VOLUMES_IMPL_H
#define AGENT_VOLUMES_CSI_CSI_VOLUMES_IMPL_H

#include "agent/volumes/csi/csi_volumes.h"
#include "agent/volumes/csi/volume_life.h"

#define CSI_VOLUMES_ARENA_MAX (16u << 20)

struct csi_volumes {
    struct csi_volumes_options options;
    struct list volumes;
    struct list fetches; /* Those of attachments that are open. */
    bool is_stopped;
};

/* A copy of the objects for one kind of operation. The documents are null at first. */
struct csi_objects {
    struct arena arena;
    struct doc volume;  /* The PersistentVolume. */
    struct doc secrets; /* Of the operation, or null. */
    struct doc claim;
    struct doc pod; /* Only its metadata, node name and security context. */
};

struct node_volume {
    struct list link;
    struct csi_volumes *owner;
    struct volume_life life;
    struct list uses, waits;
    struct env_timer *timer;
    struct arena arena; /* Of the names. */
    const char *key;    /* The name in status.volumesInUse. */
    struct csi_kept kept;
    bool is_inline;
    bool skips_attachment; /* From the CSIDriver. */
    bool is_reported;      /* An attempt to attach has put it into status.volumesInUse. */
    struct csi_objects stage, resize;
    struct arena attachment_arena;
    struct doc attachment;
    struct attachment_fetch *fetch; /* The one whose answer counts, or NULL. */
    struct error error;             /* Of the last attempt to attach or stage. */
    int64_t known_bytes;            /* The size of the file system on this node, or 0. */
    struct csi_use *resize_use;     /* Through which to expand; NULL if that is not wanted. */
    struct error resize_error;      /* Why the driver cannot be asked to expand. */
};

struct csi_use {
    struct list link;
    struct node_volume *volume;
    char *pod_uid, *name;
    bool is_published, is_leaving;
};

/* One driver call, with copies of all that it needs. */
struct csi_operation {
    struct env_job job;
    struct node_volume *volume;
    enum volume_action action;
    struct csi_objects objects;
    struct csi_volume request;
    struct csi_access access;
    bool was_staged;
    enum csi_outcome outcome;
    struct error error;
};

/* -- csi_volumes_operation.c ------------------------------------------------------------------- */

void csi_objects_init(struct csi_objects *objects);

/* Replace the objects with copies of the arguments, which may be NULL. Keeps them on failure. */
MUST_USE enum err csi_objects_set(struct csi_objects *objects, const struct doc *volume,
    const struct doc *secrets, const struct doc *claim, const struct doc *pod);

MUST_USE enum err csi_volumes_access(
    const struct node_volume *volume, struct arena *arena, struct csi_access *out_access);

/* Submit the call for VOLUME_DO_STAGE, VOLUME_DO_EXPAND or VOLUME_DO_UNSTAGE. `on_done` gets the
 * job of a struct csi_operation, and must destroy that. */
void csi_operation_start(
    struct node_volume *volume, enum volume_action action, void (*on_done)(struct env_job *job));

/* Write the result to the claim's status and to Events. */
void csi_operation_report(const struct csi_operation *operation, enum volume_resize_report report);

void csi_operation_destroy(struct csi_operation **operation);

#endif
