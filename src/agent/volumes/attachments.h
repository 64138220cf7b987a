/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tracks volumes that must be attached to this node before they are mounted.
 *
 * The node first lists the volume in status.volumesInUse, then waits until its VolumeAttachment is
 * attached. The entry keeps the controller from detaching the volume, and is removed after the
 * volume is unstaged. A CSI volume is its own user, so it passes its name as `pod_uid`.
 *
 * Owner    create/destroy.
 * Thread   loop thread.
 * Promise  each fetch is answered once, within ATTACHMENTS_WAIT_MS plus the time of two requests.
 */
#ifndef AGENT_VOLUMES_ATTACHMENTS_H
#define AGENT_VOLUMES_ATTACHMENTS_H

#include "agent/volumes/volumes.h"
#include "schema/tree.h"

#define ATTACHMENTS_WAIT_MS 20000

struct attachments;

struct attachments_options {
    struct env *env;
    const struct volumes_source *source; /* Fetches API objects; must outlive the tracker. */
    void (*on_changed)(void *data);      /* The node's status needs an update. */
    /* A driver can attach no more volumes to the node. May be NULL. */
    void (*on_limit_reached)(void *data);
    void *data;
};

/* Fails with ERR_NO_MEMORY. */
MUST_USE enum err attachments_create(
    const struct attachments_options *options, struct attachments **out_attachments);

/* Frees the tracker and sets the pointer to NULL. It may already be NULL. Pending fetches are
 * dropped without a callback. */
void attachments_destroy(struct attachments **attachments);

/* Implements volumes_source.fetch(). Waits for a VolumeAttachment, and fails with ERR_TIMEOUT if it
 * is not attached in time, or with ERR_QUOTA if the node is then at the limit of a driver that
 * keeps its limit up to date. Other kinds are passed on to the source. */
void attachments_fetch(void *attachments, const struct volumes_ask *ask,
    volumes_answer_fn on_answered, void *answer_data);

/* An earlier agent may have staged the volume. If the Node lists it, the entry stays. */
void attachments_restore(void *attachments, const char *pod_uid, const char *volume);

/* Call when the volumes of this user are unstaged. */
void attachments_release(void *attachments, const char *pod_uid);

/* Record the Node's status as stored in the API, or NULL if there is none. */
void attachments_look(struct attachments *attachments, const struct doc *status);

/* Set volumesInUse in `out_status`. Returns true if it differs from the stored status. */
bool attachments_tell(
    const struct attachments *attachments, struct tree *tree, struct doc *out_status);

#endif
