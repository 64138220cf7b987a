/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the address of a connection's client: its peer, or what a load balancer's PROXY header
 * says.
 *
 * Unlike in the protocol's specification, the header is optional. Nodes and servers may share the
 * load balancer's address, and the servers are configured before the load balancer is. The first
 * byte tells a header from a TLS handshake.
 */
#include <stdio.h>

#include "api/front_connection_impl.h"
#include "api/http/proxy_protocol.h"
#include "base/auto.h"
#include "base/env_address.h"
#include "base/trace.h"
#include "base/try.h"

enum { PREFACE_MAX = 512 << 10, WARNING_MS = 60000 };

static bool is_balancer(const struct front_connection *connection)
{
    char host[ENV_HOST_MAX];
    uint16_t port;

    return env_address_split(env_stream_peer(connection->line.stream), host, &port, NULL) ==
               ERR_OK &&
           proxy_protocol_is_sender(connection->front->balancers, bytes_of_string(host));
}

void front_source_init(struct front_connection *connection, const struct env_stream *stream)
{
    const char *peer = env_stream_peer(stream), *colon = strrchr(peer, ':');

    (void)snprintf(connection->source, sizeof connection->source, "%.*s",
        (int)(colon != NULL ? (size_t)(colon - peer) : strlen(peer)), peer);
    buffer_init(&connection->preface, PREFACE_MAX);
}

/* Health checks repeat the mistake every few seconds. */
static enum err refuse(const struct front_connection *connection, const char *reason)
{
    struct front *front = connection->front;

    core_count_stranger(front->core);
    if (env_now_ms(front->env) >= front->next_proxy_warning_ms) {
        front->next_proxy_warning_ms = env_now_ms(front->env) + WARNING_MS;
        trace(TRACE_WARNING, "api", "rejected the PROXY header from %s: %s", connection->source,
            reason);
    }
    return ERR_PROTOCOL;
}

enum err front_source_read(struct front_connection *connection, struct bytes chunk)
{
    AUTO(buffer_deinit) struct buffer preface = {0};
    const struct front_drain *drain = &connection->front->drain;
    struct proxy_protocol_header header = {0};
    char host[IP_TEXT_MAX];
    enum err err;

    if (connection->is_source_known) {
        return front_line_decrypt(&connection->line, chunk, &connection->input);
    }
    TRY(buffer_append(&connection->preface, chunk.base, chunk.size));
    err = proxy_protocol_decode(buffer_bytes(&connection->preface), &header);
    if (err == ERR_OK && header.size == 0) {
        return ERR_OK;
    }
    if (err == ERR_NOT_FOUND && drain->timer != NULL && connection->accepted_ms > drain->begun_ms) {
        return ERR_SHUTDOWN; /* A direct client must turn to another server. */
    }
    if (err != ERR_NOT_FOUND && !is_balancer(connection)) {
        return refuse(connection, "--proxy-protocol-from does not name that address");
    }
    if (err == ERR_MALFORMED) {
        return refuse(connection, "it is malformed");
    }
    if (header.client.size > 0) {
        ip_write(&header.client, host);
        (void)snprintf(connection->source, sizeof connection->source,
            header.client.size == IP_V6_SIZE ? "[%s]" : "%s", host);
    }
    connection->is_source_known = true;
    preface = connection->preface;
    connection->preface = (struct buffer){0};
    return preface.size == header.size
               ? ERR_OK
               : front_line_decrypt(&connection->line,
                     bytes_of(preface.base + header.size, preface.size - header.size),
                     &connection->input);
}
