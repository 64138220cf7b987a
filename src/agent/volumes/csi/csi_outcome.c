/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/csi/csi_outcome.h"

#include "agent/grpc/grpc_client.h"

/* See kubernetes pkg/volume/csi/csi_client.go, isFinalError(); CSI spec, "NodeExpandVolume
 * Errors". */
enum csi_outcome csi_outcome_of(uint64_t status)
{
    switch (status) {
    case GRPC_STATUS_OK:
        return CSI_OUTCOME_DONE;
    /* gRPC itself returns the first four while the driver may be at work. ABORTED means that
     * another operation is pending for the volume. */
    case GRPC_STATUS_CANCELED:
    case GRPC_STATUS_DEADLINE_EXCEEDED:
    case GRPC_STATUS_RESOURCE_EXHAUSTED:
    case GRPC_STATUS_UNAVAILABLE:
    case GRPC_STATUS_ABORTED:
        return CSI_OUTCOME_UNCERTAIN;
    case GRPC_STATUS_INVALID_ARGUMENT:
    case GRPC_STATUS_NOT_FOUND:
    case GRPC_STATUS_OUT_OF_RANGE:
        return CSI_OUTCOME_INFEASIBLE;
    case GRPC_STATUS_FAILED_PRECONDITION:
        return CSI_OUTCOME_PRECONDITION;
    default:
        return CSI_OUTCOME_FAILED;
    }
}

bool csi_outcome_is_final_error(enum csi_outcome outcome)
{
    return outcome == CSI_OUTCOME_FAILED || outcome == CSI_OUTCOME_INFEASIBLE ||
           outcome == CSI_OUTCOME_PRECONDITION;
}
