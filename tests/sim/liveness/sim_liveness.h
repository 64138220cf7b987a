/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The liveness mode of the simulation. The seed chooses a gray failure, which persists. Meanwhile
 * each healthy server must acknowledge writes within a bound, and no needless election may happen.
 * Afterwards every server must report itself healthy again.
 *
 * Thread   one.
 */
#ifndef SIM_LIVENESS_SIM_LIVENESS_H
#define SIM_LIVENESS_SIM_LIVENESS_H

#include "sim/sim_cluster.h"

/* Run on a cluster that has a leader. Violations go to its oracle. */
void sim_liveness_run(struct sim_cluster *cluster);

#endif
