/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pods that only finalizers keep in the API: they are terminating, and their grace period is 0.
 *
 * In a foreground deletion, such a pod waits for the claims that it owns. If it still protected
 * them, neither could ever be deleted.
 *
 * Thread   any: pure functions.
 */
#ifndef CONTROLLERS_COMMON_POD_SHUTDOWN_H
#define CONTROLLERS_COMMON_POD_SHUTDOWN_H

#include "state/object.h"

/* Whether the pod is in that state. False for NULL. */
bool pod_shutdown_is_complete(const struct object *pod);

/* Whether the pod is in that state and owns `claim`, which is being deleted. It then no longer
 * protects the claim. */
bool pod_shutdown_releases(const struct object *pod, const struct object *claim);

#endif
