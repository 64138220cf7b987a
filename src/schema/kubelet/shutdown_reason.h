/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The reason of a Node's Ready condition by which an agent that shuts down lets the node controller
 * replace its pods. A kubelet does not use it, because it fails its pods itself.
 */
#ifndef SCHEMA_KUBELET_SHUTDOWN_REASON_H
#define SCHEMA_KUBELET_SHUTDOWN_REASON_H

#define SHUTDOWN_REASON "NodeShutdown"

/* Of the DisruptionTarget of a pod that the node controller then deletes. */
#define SHUTDOWN_DELETION_REASON "DeletionByNodeShutdown"

#endif
