/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Restores under running nodes. During random requests and faults, the server's disk is set back to
 * an earlier copy, and gets the entries of `reckon recover`.
 *
 * A pod that has finished must not run on its node again. In the end the cluster must converge, and
 * the API must agree with the nodes' container runtimes.
 *
 * Thread   one.
 */
#ifndef SIM_CLUSTER_RESTORE_SIM_H
#define SIM_CLUSTER_RESTORE_SIM_H

#include "sim/cluster/kube_sim.h"

/* Run one seed with one server, print the result, and return the run's hash. */
uint64_t restore_sim_run(const struct kube_sim_options *options, bool *out_is_well);

#endif
