/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/common/pod_shutdown.h"

#include "state/object_peek.h"

bool pod_shutdown_is_complete(const struct object *pod)
{
    return pod != NULL && object_peek_has(pod, "metadata", "deletionTimestamp") &&
           object_peek_int(pod, "metadata", "deletionGracePeriodSeconds") == 0;
}

bool pod_shutdown_releases(const struct object *pod, const struct object *claim)
{
    struct object_owner owners[OBJECT_PEEK_OWNERS_MAX];
    uint32_t count =
        pod_shutdown_is_complete(pod) && object_peek_has(claim, "metadata", "deletionTimestamp")
            ? object_peek_owners(claim, owners)
            : 0;

    for (uint32_t i = 0; i < count; i++) {
        if (memcmp(owners[i].uid, object_uid(pod), OBJECT_UID_SIZE) == 0) {
            return true;
        }
    }
    return false;
}
