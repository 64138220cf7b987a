/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Requests of the simulation's user that run the cluster until they are answered. A request that
 * fails in a calm cluster fails the run. The body of a PATCH is a merge patch.
 *
 * Thread   one; not from inside kube_sim_run().
 */
#ifndef SIM_CLUSTER_PROFILE_BLOCKING_REQUEST_H
#define SIM_CLUSTER_PROFILE_BLOCKING_REQUEST_H

#include "sim/cluster/kube_sim.h"

void blocking_request_send(
    struct kube_sim *kube, const char *method, const char *target, const struct doc *body);

/* The same, with a body in YAML. */
__attribute__((format(printf, 4, 5))) void blocking_request_format(
    struct kube_sim *kube, const char *method, const char *target, const char *format, ...);

#endif
