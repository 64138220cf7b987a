/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The client side of one gRPC call over HTTP/2, without I/O: the caller moves the bytes. gRPC
 * probes drive it from the event loop, CSI calls from a blocking socket.
 *
 * Owner    init/deinit; the caller's storage, which must not move.
 * Thread   one at a time.
 * Limit    `response_max` bytes of the response.
 */
#ifndef AGENT_GRPC_GRPC_CLIENT_H
#define AGENT_GRPC_GRPC_CLIENT_H

#include "base/buffer.h"

#define GRPC_CLIENT_PREFIX_SIZE 5 /* Before each message: a compression flag and the length. */

enum grpc_status {
    GRPC_STATUS_OK = 0,
    GRPC_STATUS_CANCELED = 1,
    GRPC_STATUS_UNKNOWN = 2,
    GRPC_STATUS_INVALID_ARGUMENT = 3,
    GRPC_STATUS_DEADLINE_EXCEEDED = 4,
    GRPC_STATUS_NOT_FOUND = 5,
    GRPC_STATUS_RESOURCE_EXHAUSTED = 8,
    GRPC_STATUS_FAILED_PRECONDITION = 9,
    GRPC_STATUS_ABORTED = 10,
    GRPC_STATUS_OUT_OF_RANGE = 11,
    GRPC_STATUS_UNIMPLEMENTED = 12,
    GRPC_STATUS_UNAVAILABLE = 14,
};

struct grpc_request {
    const char *authority;  /* "host:port". */
    const char *method;     /* "/grpc.health.v1.Health/Check". */
    const char *user_agent; /* NULL: none is sent. */
    uint32_t timeout_ms;    /* Sent as grpc-timeout, unless it is 0. */
    struct bytes message;   /* Protobuf; copied. */
    size_t response_max;
};

struct grpc_client {
    bool is_closed;         /* The call has ended; the next fields are final. */
    bool has_status;        /* False if the stream ended without a grpc-status. */
    uint64_t status;        /* grpc-status. */
    char status_text[256];  /* grpc-message, decoded; without a status, the HTTP/2 error. */
    struct buffer response; /* Private. */
    struct buffer request;  /* Private. */
    size_t sent;            /* Private. */
    struct nghttp2_session *session; /* Private. */
};

/* Start the call. ERR_TOO_BIG if a header is too long, ERR_NO_MEMORY. */
MUST_USE enum err grpc_client_init(struct grpc_client *client, const struct grpc_request *request);

/* Accepts a zeroed struct, and one whose init failed. */
void grpc_client_deinit(struct grpc_client *client);

/* The next bytes to send, valid until the next call; empty if there are none. ERR_NO_MEMORY. */
MUST_USE enum err grpc_client_output(struct grpc_client *client, struct bytes *out_bytes);

/* Process received bytes. ERR_MALFORMED if they are not HTTP/2 or the response is too large. */
MUST_USE enum err grpc_client_input(struct grpc_client *client, struct bytes bytes);

/* Whether the connection can still deliver the response. */
bool grpc_client_is_usable(const struct grpc_client *client);

/* The response message, owned by the client. ERR_PROTOCOL if there is none or it is compressed. */
MUST_USE enum err grpc_client_response(const struct grpc_client *client, struct bytes *out_message);

/* For a stream of responses: the oldest message, if it is complete. It stays until
 * grpc_client_drop(). ERR_NOT_FOUND: none is complete; ERR_PROTOCOL: it is compressed. */
MUST_USE enum err grpc_client_peek(const struct grpc_client *client, struct bytes *out_message);
void grpc_client_drop(struct grpc_client *client, struct bytes message);

/* The name of a status code as Go prints it: "NotFound". */
const char *grpc_client_status_name(uint64_t status);

#endif
