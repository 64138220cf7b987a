/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The network checks of `reckon doctor` on a node: from the network namespace of one of its pods to
 * other pods, a Service, the API and cluster DNS. The targets come from the API, with the node's
 * credentials. Pods in namespaces that have a NetworkPolicy are left out, because a dropped packet
 * proves nothing there.
 *
 * Thread   one; blocks for POD_DIAL_MS at most per connection.
 * Limit    targets among the first 500 nodes and EndpointSlices; POD_CHECKS_NODES_MAX other nodes.
 */
#ifndef CLI_DOCTOR_POD_CHECKS_LINUX_H
#define CLI_DOCTOR_POD_CHECKS_LINUX_H

#include "cli/doctor/doctor_machine_linux.h"

#define POD_CHECKS_NODES_MAX 8

/* Whether `dir` is the data directory of an agent that has joined. */
bool pod_checks_is_node(const char *dir);

/* Run the checks for the agent in `dir`. A check with nothing to connect to reports that it was not
 * tested. */
void pod_checks_run(const char *dir, doctor_finding_fn on_finding, void *data);

#endif
