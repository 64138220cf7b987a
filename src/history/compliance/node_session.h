/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the pod that a request through nodes/proxy has reached. A kubelet names it in the path
 * (kubernetes, pkg/kubelet/server/server.go, InstallDebuggingHandlers).
 *
 * Owner    results point into the request or the tree's arena.
 * Thread   any: pure functions.
 */
#ifndef HISTORY_COMPLIANCE_NODE_SESSION_H
#define HISTORY_COMPLIANCE_NODE_SESSION_H

#include "history/replay/entries/access_record.h"
#include "schema/tree.h"

struct node_session {
    struct bytes node;
    struct doc command; /* Its words, as far as the record has them. */
};

/* If `request` has reached a pod, make it the request for that pod's subresource, and return true.
 */
bool node_session_find(
    struct tree *tree, struct access_request *request, struct node_session *out_session);

#endif
