/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/health_ports.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/list.h"
#include "base/map.h"
#include "base/text.h"
#include "base/trace.h"

enum { RESPONSE_MAX = 1024 };

struct listeners {
    struct env_listener *v6, *v4;
};

/* The health check port of one Service. */
struct port {
    struct health_ports *ports;
    struct listeners listeners;
    uint32_t count;
    uint16_t number;
    uint32_t key_size;
    uint8_t key[];
};

struct connection {
    struct list link;
    struct health_ports *ports;
    struct env_stream *stream;
    struct env_timer *deadline;
    size_t size;
    char response[RESPONSE_MAX];
};

struct health_ports {
    struct env *env;
    struct map map; /* struct port by Service key. */
    struct list connections;
    uint32_t connections_count;
    struct health_ports_node node;
    struct listeners node_listeners;
};

/* -- Connections ------------------------------------------------------------------------------- */

static void close_connection(struct connection *connection)
{
    list_remove(&connection->link);
    connection->ports->connections_count--;
    env_stream_destroy(&connection->stream);
    env_timer_destroy(&connection->deadline);
    free(connection);
}

static void on_deadline_passed(void *data)
{
    close_connection(data);
}

static void on_written(void *data, enum err result)
{
    (void)result;
    if (result != ERR_CANCELED) {
        close_connection(data);
    }
}

static void set_response(
    struct connection *connection, bool is_ok, const char *headers, const char *body)
{
    connection->size = (size_t)snprintf(connection->response, sizeof connection->response,
        "HTTP/1.1 %s\r\nContent-Type: application/json\r\nContent-Length: %zu\r\n"
        "%sConnection: close\r\n\r\n%s",
        is_ok ? "200 OK" : "503 Service Unavailable", strlen(body), headers, body);
}

static void write_node_response(struct connection *connection, struct bytes request)
{
    const struct health_ports_node *node = &connection->ports->node;
    bool is_healthy = node->is_healthy(node->data);
    char body[64];

    (void)snprintf(body, sizeof body, "{\"healthy\":%s,\"nodeEligible\":%s}",
        is_healthy ? "true" : "false", node->is_leaving ? "false" : "true");
    set_response(connection,
        is_healthy && (!node->is_leaving || text_begins(request, "GET /livez")), "", body);
}

static void on_read(void *data, enum err result, struct bytes chunk)
{
    struct connection *connection = data;

    if (result == ERR_OK && connection->size == 0) {
        write_node_response(connection, chunk);
    }
    if (result == ERR_OK) {
        struct bytes part = bytes_of(connection->response, connection->size);

        env_stream_read_stop(connection->stream);
        result = env_stream_write(connection->stream, &part, 1, on_written, connection);
    }
    if (result != ERR_OK) {
        close_connection(connection);
    }
}

static void write_response(const struct port *port, struct connection *connection)
{
    struct bytes rest = bytes_of(port->key, port->key_size);
    struct bytes namespace = bytes_of(NULL, 0);
    const struct health_ports_node *node = &port->ports->node;
    bool is_healthy = node->is_healthy == NULL || node->is_healthy(node->data);
    char body[RESPONSE_MAX / 2], weight[64];

    (void)text_next(&rest, '/', &namespace);
    (void)snprintf(body, sizeof body,
        "{\"service\":{\"namespace\":\"%.*s\",\"name\":\"%.*s\"},\"localEndpoints\":%u,"
        "\"serviceProxyHealthy\":%s}",
        TEXT_OF(namespace), TEXT_OF(rest), port->count, is_healthy ? "true" : "false");
    (void)snprintf(weight, sizeof weight, "X-Load-Balancing-Endpoint-Weight: %u\r\n", port->count);
    set_response(connection, is_healthy && port->count > 0, weight, body);
}

/* `port` is NULL for the node's own. */
static void add_connection(
    struct health_ports *ports, const struct port *port, struct env_stream *stream)
{
    struct connection *connection = calloc(1, sizeof *connection);

    if (connection == NULL || env_timer_create(ports->env, on_deadline_passed, connection,
                                  &connection->deadline) != ERR_OK) {
        env_stream_destroy(&stream);
        free(connection);
        return;
    }
    env_timer_start(connection->deadline, HEALTH_PORTS_DEADLINE_MS, 0);
    if (ports->connections_count == HEALTH_PORTS_CONNECTIONS_MAX) {
        close_connection(LIST_ITEM(ports->connections.next, struct connection, link));
    }
    connection->ports = ports;
    connection->stream = stream;
    if (port != NULL) {
        write_response(port, connection);
    }
    list_push_back(&ports->connections, &connection->link);
    ports->connections_count++;
    env_stream_read_start(stream, on_read, connection);
}

static void on_accepted(void *data, struct env_stream *stream)
{
    add_connection(((struct port *)data)->ports, data, stream);
}

static void on_node_accepted(void *data, struct env_stream *stream)
{
    add_connection(data, NULL, stream);
}

/* -- Ports ------------------------------------------------------------------------------------- */

/* Listen in both IP families, unless that is done. The IPv6 socket usually takes IPv4 too, and the
 * second call then fails. It succeeds on hosts without IPv6, or with net.ipv6.bindv6only. */
static enum err open_listeners(struct listeners *listeners, struct env *env, uint16_t number,
    env_accepted_fn on_stream_accepted, void *data, struct error *error)
{
    char address[32];
    enum err err;

    if (listeners->v6 != NULL || listeners->v4 != NULL) {
        return ERR_OK;
    }
    (void)snprintf(address, sizeof address, "[::]:%u", number);
    (void)!env_listen(env, address, on_stream_accepted, data, &listeners->v6, NULL);
    (void)snprintf(address, sizeof address, "0.0.0.0:%u", number);
    err = env_listen(env, address, on_stream_accepted, data, &listeners->v4, error);
    return listeners->v6 != NULL ? ERR_OK : err;
}

static void close_listeners(struct listeners *listeners)
{
    env_listener_destroy(&listeners->v6);
    env_listener_destroy(&listeners->v4);
}

static void remove_port(struct health_ports *ports, struct port *port)
{
    (void)map_remove(&ports->map, bytes_of(port->key, port->key_size));
    close_listeners(&port->listeners);
    free(port);
}

static struct port *add_port(struct health_ports *ports, struct bytes service)
{
    struct port *port = calloc(1, sizeof *port + service.size);

    if (port == NULL) {
        return NULL;
    }
    port->ports = ports;
    port->key_size = (uint32_t)service.size;
    memcpy(port->key, service.base, service.size);
    if (map_set(&ports->map, bytes_of(port->key, port->key_size), port) != ERR_OK) {
        free(port);
        return NULL;
    }
    return port;
}

void health_ports_set(
    struct health_ports *ports, struct bytes service, uint16_t number, uint32_t count)
{
    struct port *port = map_get(&ports->map, service);
    struct error error;

    if (port != NULL && port->number != number) {
        remove_port(ports, port);
        port = NULL;
    }
    if (number == 0) {
        return;
    }
    port = port == NULL ? add_port(ports, service) : port;
    if (port == NULL) {
        return;
    }
    port->number = number;
    port->count = count;
    if (open_listeners(&port->listeners, ports->env, number, on_accepted, port, &error) != ERR_OK) {
        trace(TRACE_WARNING, "balancer", "cannot serve the health check node port of %.*s: %s",
            TEXT_OF(service), error.text);
    }
}

void health_ports_set_node(struct health_ports *ports, const struct health_ports_node *node)
{
    bool is_first = ports->node.port == 0;
    struct error error;

    ports->node = *node;
    if (open_listeners(&ports->node_listeners, ports->env, node->port, on_node_accepted, ports,
            &error) != ERR_OK &&
        is_first) {
        trace(TRACE_WARNING, "balancer",
            "cannot serve the proxy's health port; if kube-proxy runs here, use "
            "--disable-kube-proxy: %s",
            error.text);
    }
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

enum err health_ports_create(struct env *env, struct health_ports **out_ports)
{
    struct health_ports *ports = calloc(1, sizeof *ports);
    uint8_t seed[SIPHASH_KEY_SIZE];

    if (ports == NULL) {
        return ERR_NO_MEMORY;
    }
    ports->env = env;
    list_init(&ports->connections);
    env_random(env, seed, sizeof seed);
    map_init(&ports->map, seed, HEALTH_PORTS_MAX);
    *out_ports = ports;
    return ERR_OK;
}

void health_ports_destroy(struct health_ports **pointer)
{
    struct health_ports *ports = *pointer;
    struct bytes key;
    uint32_t cursor = 0;
    void *value;

    *pointer = NULL;
    if (ports == NULL) {
        return;
    }
    while (map_next(&ports->map, &cursor, &key, &value)) {
        remove_port(ports, value);
    }
    while (!list_is_empty(&ports->connections)) {
        close_connection(LIST_ITEM(ports->connections.next, struct connection, link));
    }
    close_listeners(&ports->node_listeners);
    map_deinit(&ports->map);
    free(ports);
}
