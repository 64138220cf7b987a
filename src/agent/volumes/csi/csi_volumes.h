/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The CSI volumes of a node. Runs a volume_life.h for each driver and volume handle, and tracks
 * which pods use it. Publishing is the pods' work, which they submit to the volume's worker.
 *
 * Owner    create/destroy. A use lives until csi_use_release().
 * Thread   loop thread.
 */
#ifndef AGENT_VOLUMES_CSI_CSI_VOLUMES_H
#define AGENT_VOLUMES_CSI_CSI_VOLUMES_H

#include "agent/volumes/csi_linux.h"
#include "agent/volumes/csi_plan.h"
#include "agent/volumes/volume_workers.h"

struct csi_volumes;

/* One pod's use of a volume. It keeps the volume attached and staged. */
struct csi_use;

/* All of these must outlive the csi_volumes. */
struct csi_volumes_options {
    struct env *env;
    const struct volumes_source *source;
    struct volume_workers *workers;
    const char *root; /* CSI_ROOT. */
    const struct grpc_stop *stop;
};

/* The objects that a pod has fetched for a volume. They are copied. */
struct csi_request {
    const struct csi_plan *plan;
    const struct doc *pod;
    const struct doc *claim; /* NULL for an inline volume. */
    bool is_read_only;
};

/* What a job on the volume's worker needs. */
struct csi_access {
    struct csi_driver_way way;
    const char *staging;
    struct doc attachment; /* The attachment metadata, or null. */
};

/* The caller's storage, until `on_ended` is called or csi_wait_cancel(). */
struct csi_wait {
    struct list link; /* Private. */
    void (*on_ended)(struct csi_wait *wait, const struct error *error);
};

struct csi_volumes *csi_volumes_create(const struct csi_volumes_options *options);

/* Start no further operations. Call this before the workers are destroyed. */
void csi_volumes_stop(struct csi_volumes *volumes);

/* After the workers. The source must not answer open fetches any more. Accepts NULL inside. */
void csi_volumes_destroy(struct csi_volumes **volumes);

/* Take over a volume from its record: one published for the pod, or only staged if `pod_uid` is
 * NULL, in which case NULL is returned. Restore all published volumes first, because the others are
 * unstaged at once. */
struct csi_use *csi_volumes_restore(
    struct csi_volumes *volumes, const char *pod_uid, const struct csi_kept *kept);

/* Find or add the pod's use of the volume, and have the volume attached and staged. */
MUST_USE enum err csi_volumes_acquire(struct csi_volumes *volumes,
    const struct csi_request *request, struct csi_use **out_use, struct error *error);

/* The pod's use of the PersistentVolume or inline volume `name`, or NULL. */
struct csi_use *csi_volumes_find(
    struct csi_volumes *volumes, const char *pod_uid, const char *name);

/* Release the uses of the pod, except those that are leaving. */
void csi_volumes_release_pod(struct csi_volumes *volumes, const char *pod_uid);

/* -- Uses -------------------------------------------------------------------------------------- */

/* Whether the volume can be published. */
bool csi_use_is_ready(const struct csi_use *use);

/* Why the last attempt to attach or stage the volume failed; its code is ERR_OK if it did not. */
const struct error *csi_use_error(const struct csi_use *use);

/* Wait until the volume, which is not ready, is staged or an attempt fails. If the next attempt is
 * not due soon, this returns the error of the last one instead. */
MUST_USE enum err csi_use_await_staging(
    struct csi_use *use, struct csi_wait *wait, struct error *error);

/* Wait for the first attempt to expand the volume, whatever its result. Returns false, and does
 * not wait, if none is in progress. */
bool csi_use_await_expansion(struct csi_use *use, struct csi_wait *wait);

void csi_wait_cancel(struct csi_wait *wait);

/* Copy the volume's current parameters into `arena`. Fails with ERR_NO_MEMORY. */
MUST_USE enum err csi_use_access(
    const struct csi_use *use, struct arena *arena, struct csi_access *out_access);

/* Run the job after the volume's earlier operations. */
void csi_use_submit(struct csi_use *use, struct env_job *job);

/* The pod has the volume published. Expand it if the claim asks for that. */
void csi_use_observe(struct csi_use *use, const struct csi_request *request);

/* The volume is about to be unpublished. Only csi_use_release() ends the use from now on. */
void csi_use_leave(struct csi_use *use);

/* The volume is not published for the pod. Frees the use. */
void csi_use_release(struct csi_use *use);

#endif
