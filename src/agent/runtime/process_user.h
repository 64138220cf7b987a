/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The user and groups with which a container's first process starts, for the pod's status.
 *
 * Owner    the caller's storage.
 * Thread   any: pure functions.
 * Limit    PROCESS_USER_GROUPS_MAX groups, and IDs that the API accepts. Beyond that, the user is
 *          unknown: a partial list of groups would be wrong.
 */
#ifndef AGENT_RUNTIME_PROCESS_USER_H
#define AGENT_RUNTIME_PROCESS_USER_H

#include "base/doc.h"

#define PROCESS_USER_GROUPS_MAX 1088 /* Those of the image and the pod, and some for devices. */

struct process_user {
    bool is_known; /* False also for a container that an agent before 0.6.0 created. */
    uint32_t uid, gid;
    uint32_t groups_count;
    uint32_t groups[PROCESS_USER_GROUPS_MAX];
};

/* Read the `process.user` of an OCI configuration. NULL or anything else is an unknown user. */
struct process_user process_user_read(const struct doc *oci_user);

/* Write a known user. `groups_key` is "additionalGids" for OCI, and "supplementalGroups" for the
 * API. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err process_user_write(const struct process_user *user, const char *groups_key,
    struct arena *arena, struct doc *out_doc);

#endif
