/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Records which pods of a node use a PersistentVolume, in a way that survives the agent:
 * ROOT/POD/..claims/PERSISTENT_VOLUME is a link that names the pod's volume. It is removed with the
 * pod's directory.
 *
 * Thread   any; blocks, but never on a volume's file system. Calls of volume_users_add() must not
 *          overlap.
 */
#ifndef AGENT_VOLUMES_VOLUME_USERS_LINUX_H
#define AGENT_VOLUMES_VOLUME_USERS_LINUX_H

#include "agent/volumes/volume_plan.h"

/* Record that the pod uses the PersistentVolume of `plan`, a VOLUME_CLAIM with all its answers. A
 * pod that does not use it yet fails with ERR_CONFLICT if the claim is being deleted, or the volume
 * belongs to another claim, another node or, with ReadWriteOncePod, another pod. */
MUST_USE enum err volume_users_add(
    const char *root, const char *pod_uid, const struct volume_plan *plan, struct error *error);

/* Whether a pod other than `pod_uid` has mounted the PersistentVolume `name`. */
bool volume_users_is_shared(const char *root, const char *pod_uid, struct bytes name);

#endif
