/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/grpc_call_linux.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "agent/grpc/grpc_client.h"
#include "agent/runtime/command_linux.h"
#include "base/auto.h"
#include "base/try.h"

enum { SEND_TIMEOUT_S = 10 };

struct call {
    struct grpc_client client;
    int file;
    int stop; /* Becomes readable on cancellation; may be -1. */
    uint64_t end_ms;
};

static void call_deinit(struct call *call)
{
    grpc_client_deinit(&call->client);
    if (call->file >= 0) {
        close(call->file);
    }
}

/* -- The connection ---------------------------------------------------------------------------- */

static enum err fail(struct error *error, const char *what)
{
    int code = errno;

    return error_set(error, err_from_errno(code), "%s: %s", what, strerror(code));
}

static enum err connect_to(struct call *call, const char *socket_path, struct error *error)
{
    const struct timeval timeout = {.tv_sec = SEND_TIMEOUT_S};
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    if (strlen(socket_path) >= sizeof address.sun_path) {
        return error_set(error, ERR_TOO_BIG, "the path %.200s is too long", socket_path);
    }
    memcpy(address.sun_path, socket_path, strlen(socket_path) + 1);
    call->file = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (call->file < 0) {
        return fail(error, "socket");
    }
    /* Time out if the service does not accept or read. */
    (void)setsockopt(call->file, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    if (connect(call->file, (const struct sockaddr *)&address, sizeof address) != 0) {
        return error_set(error, ERR_NOT_FOUND, "cannot connect to %.200s", socket_path);
    }
    return ERR_OK;
}

static enum err send_all(struct call *call, struct error *error)
{
    struct bytes output;

    while (grpc_client_output(&call->client, &output) == ERR_OK) {
        if (output.size == 0) {
            return ERR_OK;
        }
        for (size_t at = 0; at < output.size;) {
            ssize_t sent = send(call->file, output.base + at, output.size - at, MSG_NOSIGNAL);

            if (sent < 0 && errno != EINTR) {
                return fail(error, "sending");
            }
            at += sent > 0 ? (size_t)sent : 0;
        }
    }
    return error_set(error, ERR_NO_MEMORY, "out of memory");
}

/* Wait for input and process it. A closed connection is an error. */
static enum err receive(struct call *call, struct error *error)
{
    struct pollfd waits[] = {
        {.fd = call->file, .events = POLLIN}, {.fd = call->stop, .events = POLLIN}};
    uint64_t now_ms = command_now_ms();
    uint8_t bytes[16384];
    ssize_t size;

    if (now_ms >= call->end_ms || poll(waits, 2, (int)(call->end_ms - now_ms)) == 0) {
        return error_set(error, ERR_TIMEOUT, "timed out");
    }
    if (waits[1].revents != 0) {
        return error_set(error, ERR_CANCELED, "the agent is stopping");
    }
    size = recv(call->file, bytes, sizeof bytes, 0);
    if (size < 0) {
        return errno == EINTR ? ERR_OK : fail(error, "receiving");
    }
    return size > 0 && grpc_client_input(&call->client, bytes_of(bytes, (size_t)size)) == ERR_OK
               ? ERR_OK
               : error_set(error, ERR_IO, "the connection was closed");
}

static enum err read_response(
    const struct grpc_client *client, struct buffer *out, struct error *error)
{
    struct bytes message;

    if (!client->has_status || client->status != GRPC_STATUS_OK) {
        return error_set(error, ERR_IO, "rpc error: code = %s desc = %s",
            client->has_status ? grpc_client_status_name(client->status) : "Internal",
            client->status_text);
    }
    return grpc_client_response(client, &message) == ERR_OK
               ? buffer_append(out, message.base, message.size)
               : error_set(error, ERR_PROTOCOL, "the response has no message");
}

enum err grpc_call(const struct grpc_endpoint *endpoint, const char *method, struct bytes request,
    struct buffer *out_answer, struct error *error)
{
    AUTO(call_deinit)
    struct call call = {.file = -1,
        .stop = endpoint->stop == NULL ? -1 : endpoint->stop->file,
        .end_ms = command_now_ms() + endpoint->timeout_ms};
    const struct grpc_request asked = {.authority = "localhost",
        .method = method,
        .timeout_ms = endpoint->timeout_ms,
        .message = request,
        .response_max = GRPC_CALL_RESPONSE_MAX};
    enum err err = grpc_client_init(&call.client, &asked);

    if (err != ERR_OK) {
        return error_set(error, err, "cannot call %s: %s", method, err_text(err));
    }
    TRY(connect_to(&call, endpoint->socket, error));
    while (!call.client.is_closed) {
        TRY(send_all(&call, error));
        TRY(receive(&call, error));
    }
    if (call.client.has_status && endpoint->out_status != NULL) {
        *endpoint->out_status = call.client.status;
    }
    return read_response(&call.client, out_answer, error);
}

/* -- Stopping ---------------------------------------------------------------------------------- */

enum err grpc_stop_init(struct grpc_stop *stop)
{
    stop->file = eventfd(0, EFD_CLOEXEC);
    return stop->file >= 0 ? ERR_OK : err_from_errno(errno);
}

void grpc_stop_deinit(struct grpc_stop *stop)
{
    if (stop->file >= 0) {
        close(stop->file);
        stop->file = -1;
    }
}

void grpc_stop_raise(const struct grpc_stop *stop)
{
    (void)!eventfd_write(stop->file, 1);
}
