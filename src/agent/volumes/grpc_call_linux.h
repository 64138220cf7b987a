/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One call of a gRPC service that listens on a Unix socket of this machine.
 *
 * Owner    nothing is kept between calls.
 * Thread   any; blocks.
 * Limit    GRPC_CALL_ANSWER_MAX bytes of an answer.
 */
#ifndef AGENT_VOLUMES_GRPC_CALL_LINUX_H
#define AGENT_VOLUMES_GRPC_CALL_LINUX_H

#include "base/buffer.h"
#include "base/error.h"

#define GRPC_CALL_ANSWER_MAX (1u << 20)

struct grpc_line {
    const char *socket; /* Where the service listens. */
    uint32_t timeout_ms;
    const struct grpc_stop *stop; /* Ends the call early; NULL: nothing does. */
    uint64_t *out_status;         /* Gets the gRPC status code, if one arrives; may be NULL. */
};

/* Call `method` ("/csi.v1.Node/NodeGetInfo") with a protobuf message, and append the one that
 * comes back. ERR_NOT_FOUND: nobody listens there; ERR_TIMEOUT; ERR_CANCELED: it was stopped;
 * ERR_IO: the connection broke, or the service refused, with its words. */
MUST_USE enum err grpc_call(const struct grpc_line *line, const char *method, struct bytes request,
    struct buffer *out_answer, struct error *error);

/* Ends calls of other threads, those that run and all that follow: who ends does not wait for a
 * service that hangs. */
struct grpc_stop {
    int file;
};

MUST_USE enum err grpc_stop_init(struct grpc_stop *stop);

/* Accepts one whose init() failed. */
void grpc_stop_deinit(struct grpc_stop *stop);

void grpc_stop_raise(const struct grpc_stop *stop);

#endif
