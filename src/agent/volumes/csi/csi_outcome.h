/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the end of a CSI call says about the volume. This is the only place that classifies gRPC
 * status codes (CSI specification, "Error Scheme" and the error tables of the Node service).
 *
 * Thread   any: pure functions.
 */
#ifndef AGENT_VOLUMES_CSI_CSI_OUTCOME_H
#define AGENT_VOLUMES_CSI_CSI_OUTCOME_H

#include <stdbool.h>
#include <stdint.h>

enum csi_outcome {
    CSI_OUTCOME_DONE,
    CSI_OUTCOME_NOT_SENT,  /* The driver did not get the call. */
    CSI_OUTCOME_UNCERTAIN, /* The operation may have succeeded, or may still be in progress. */
    /* The final errors: no operation is in progress. */
    CSI_OUTCOME_FAILED,       /* The same call may succeed later. */
    CSI_OUTCOME_INFEASIBLE,   /* The request must change first. */
    CSI_OUTCOME_PRECONDITION, /* The state of the volume must change first. */
    CSI_OUTCOMES
};

/* Classify the gRPC status code of a response. */
enum csi_outcome csi_outcome_of(uint64_t status);

bool csi_outcome_is_final_error(enum csi_outcome outcome);

#endif
