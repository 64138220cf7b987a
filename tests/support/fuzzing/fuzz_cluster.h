/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A control plane for fuzz targets: the API with its admission, and all controllers, over one state
 * and on virtual time. Each starts as a copy of a new cluster with the ready node "node".
 *
 * Owner    the target; one cluster at a time.
 * Limit    after each request or wait, the controllers get a few rounds and writes. A workload with
 *          a million replicas therefore takes no longer than a small one.
 */
#ifndef SUPPORT_FUZZING_FUZZ_CLUSTER_H
#define SUPPORT_FUZZING_FUZZ_CLUSTER_H

#include "support/api_rig.h"
#include "support/crew_rig.h"

struct fuzz_cluster {
    struct api_rig api;
    struct crew_rig controllers; /* Its state is that of `api`. */
};

/* Create the state that each cluster starts with. Call it from LLVMFuzzerInitialize(). */
void fuzz_cluster_prepare(void);

void fuzz_cluster_init(struct fuzz_cluster *cluster);
void fuzz_cluster_deinit(struct fuzz_cluster *cluster);

/* Send a request as an administrator. `request` is a line "METHOD TARGET", header lines, an empty
 * line and the body; lines end with LF. The body is YAML unless a header says otherwise. Returns
 * the status code; 0 if there is no response yet. */
unsigned fuzz_cluster_request(struct fuzz_cluster *cluster, struct bytes request);

/* Advance the clocks, and let the controllers react to that and to earlier requests. */
void fuzz_cluster_run(struct fuzz_cluster *cluster, uint64_t duration_ms);

#endif
