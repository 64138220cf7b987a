/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects a pod's hostPort that a Service also claims on the node, as a node port or as a
 * LoadBalancer port. The Service takes precedence in the packet filter.
 *
 * Owner    the caller's storage; a watch ends before its feed and recorder.
 * Thread   loop thread.
 */
#ifndef AGENT_NETWORK_HOST_PORT_CONFLICT_H
#define AGENT_NETWORK_HOST_PORT_CONFLICT_H

#include "agent/event_recorder.h"
#include "agent/network/service_feed.h"

#define HOST_PORT_CONFLICT_TEXT_MAX 320

/*
 * Whether there is a conflict; the first one is described in `out_text`. A Service that selects the
 * pod is no conflict, and neither is a pod that has ended.
 */
bool host_port_conflict_find(
    const struct doc *pod, const struct doc *service, char out_text[HOST_PORT_CONFLICT_TEXT_MAX]);

/* Records a Warning event for each pod of the node that has a conflict. */
struct host_port_conflict_watch {
    struct service_follower follower;
    struct service_feed *feed;
    struct reflector *const *pods; /* Points to NULL until the node has registered. */
    struct event_recorder *recorder;
};

void host_port_conflict_begin(struct host_port_conflict_watch *watch, struct service_feed *feed,
    struct reflector *const *pods, struct event_recorder *recorder);

/* Accepts a zeroed watch. */
void host_port_conflict_end(struct host_port_conflict_watch *watch);

/* Call when a pod changes. Conflicts are checked only when status.hostIP is first set. */
void host_port_conflict_check_pod(
    struct host_port_conflict_watch *watch, const struct doc *before, const struct doc *pod);

#endif
