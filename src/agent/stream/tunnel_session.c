/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/stream/tunnel_session.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/text.h"

enum { RESPONSE_MAX = 512 };

struct tunnel_session {
    struct session session;
    struct tls_pipe *pipe;
    struct env_stream *stream;
    unsigned writes; /* Pending writes to the pod. */
    bool is_destroyed;
};

struct pod_write {
    struct tunnel_session *tunnel;
    uint8_t bytes[];
};

static struct tunnel_session *tunnel_of(struct session *session)
{
    return LIST_ITEM(session, struct tunnel_session, session);
}

static void release_if_unused(struct tunnel_session *tunnel)
{
    if (tunnel->is_destroyed && tunnel->writes == 0) {
        free(tunnel);
    }
}

static void end(struct tunnel_session *tunnel)
{
    env_stream_destroy(&tunnel->stream);
    tls_pipe_start(tunnel->pipe);
    tls_pipe_end(tunnel->pipe);
}

static void on_pod_read(void *data, enum err result, struct bytes chunk)
{
    struct tunnel_session *tunnel = data;

    if (result != ERR_OK) {
        end(tunnel);
        return;
    }
    tls_pipe_write(tunnel->pipe, &chunk, 1);
    if (tls_pipe_is_full(tunnel->pipe)) {
        env_stream_read_stop(tunnel->stream);
    }
}

static void on_connected(void *data, enum err result)
{
    struct tunnel_session *tunnel = data;
    char text[RESPONSE_MAX];
    struct bytes response = bytes_of_string(
        "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n");

    if (result == ERR_OK) {
        tls_pipe_write(tunnel->pipe, &response, 1);
        env_stream_read_start(tunnel->stream, on_pod_read, tunnel);
        return;
    }
    (void)snprintf(text, sizeof text,
        "HTTP/1.1 502 Bad Gateway\r\nContent-Type: text/plain\r\nContent-Length: %zu\r\n"
        "Connection: close\r\n\r\n%s",
        strlen(err_text(result)), err_text(result));
    response = bytes_of_string(text);
    tls_pipe_write(tunnel->pipe, &response, 1);
    end(tunnel);
}

/* Write errors are ignored, because the pod may still have sent a response. The tunnel is closed
 * when reading fails. */
static void on_pod_written(void *data, enum err result)
{
    struct pod_write *write = data;
    struct tunnel_session *tunnel = write->tunnel;

    (void)result;
    free(write);
    tunnel->writes--;
    if (tunnel->stream != NULL && env_stream_queued(tunnel->stream) < TUNNEL_QUEUE_FULL) {
        tls_pipe_start(tunnel->pipe);
    }
    release_if_unused(tunnel);
}

static void on_input(struct session *session, struct bytes chunk)
{
    struct tunnel_session *tunnel = tunnel_of(session);
    struct pod_write *write;

    if (tunnel->stream == NULL || chunk.size == 0) {
        return;
    }
    write = malloc(sizeof *write + chunk.size);
    if (write == NULL) {
        end(tunnel);
        return;
    }
    write->tunnel = tunnel;
    memcpy(write->bytes, chunk.base, chunk.size);
    chunk.base = write->bytes;
    if (env_stream_write(tunnel->stream, &chunk, 1, on_pod_written, write) != ERR_OK) {
        free(write);
        end(tunnel);
        return;
    }
    tunnel->writes++;
    if (env_stream_queued(tunnel->stream) >= TUNNEL_QUEUE_FULL) {
        tls_pipe_stop(tunnel->pipe);
    }
}

static void on_drained(struct session *session)
{
    struct tunnel_session *tunnel = tunnel_of(session);

    if (tunnel->stream != NULL) {
        env_stream_read_start(tunnel->stream, on_pod_read, tunnel);
    }
}

static void destroy(struct session *session)
{
    struct tunnel_session *tunnel = tunnel_of(session);

    env_stream_destroy(&tunnel->stream);
    tunnel->is_destroyed = true;
    release_if_unused(tunnel);
}

enum err tunnel_session_create(
    const struct session_options *options, struct session **out_session, struct error *error)
{
    static const struct session_ops ops = {
        .on_input = on_input, .on_drained = on_drained, .leave = destroy, .destroy = destroy};
    const struct node_request *request = options->request;
    char host[IP_TEXT_MAX], address[ENV_ADDRESS_MAX];
    struct tunnel_session *tunnel;
    enum err err;

    if (!text_is_alike(http_head_value(options->head, "upgrade"), "tcp")) {
        return error_set(error, ERR_INVALID, "a tunnel needs the header \"Upgrade: tcp\"");
    }
    tunnel = calloc(1, sizeof *tunnel);
    if (tunnel == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    tunnel->session.ops = &ops;
    tunnel->pipe = options->pipe;
    list_init(&tunnel->session.leaving);
    ip_write(&request->ip, host);
    (void)snprintf(address, sizeof address, request->ip.size == IP_V6_SIZE ? "[%s]:%u" : "%s:%u",
        host, request->ports[0]);
    err = env_connect(options->shared->env, address, on_connected, tunnel, &tunnel->stream, error);
    if (err != ERR_OK) {
        free(tunnel);
        return err;
    }
    *out_session = &tunnel->session;
    return ERR_OK;
}
