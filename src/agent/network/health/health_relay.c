/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/health/health_relay.h"

#include <stdlib.h>

#include "agent/network/health/health_service.h"
#include "base/auto.h"
#include "base/map.h"
#include "base/pack.h"
#include "base/text.h"
#include "base/trace.h"

struct port {
    uint16_t number;
    uint32_t count;
    uint8_t key[];
};

struct health_relay {
    struct child_supervisor child;
    struct map ports; /* By Service key. */
    struct health_ports_node node;
    struct buffer message; /* The one that is being written. */
    bool is_started;
};

static struct pack_writer begin_message(struct health_relay *relay)
{
    struct pack_writer writer;

    buffer_clear(&relay->message);
    pack_writer_init(&writer, &relay->message);
    return writer;
}

static void end_message(struct health_relay *relay, uint8_t type, const struct pack_writer *writer)
{
    if (pack_writer_result(writer) != ERR_OK) {
        child_link_fail(relay->child.link, ERR_NO_MEMORY);
    }
    child_link_send(relay->child.link, type, buffer_bytes(&relay->message));
}

static void send_port(struct health_relay *relay, struct bytes key, uint16_t number, uint32_t count)
{
    struct pack_writer writer = begin_message(relay);

    pack_write_uint(&writer, number);
    pack_write_uint(&writer, count);
    pack_write_bin(&writer, key);
    end_message(relay, HEALTH_SERVICE, &writer);
}

static void send_state(struct health_relay *relay)
{
    struct pack_writer writer = begin_message(relay);

    pack_write_bool(
        &writer, relay->node.is_healthy == NULL || relay->node.is_healthy(relay->node.data));
    end_message(relay, HEALTH_STATE, &writer);
}

static void send_node(struct health_relay *relay)
{
    struct pack_writer writer;

    send_state(relay);
    writer = begin_message(relay);
    pack_write_uint(&writer, relay->node.port);
    pack_write_bool(&writer, relay->node.is_leaving);
    end_message(relay, HEALTH_NODE, &writer);
}

static void on_started(void *data)
{
    struct health_relay *relay = data;
    struct pack_writer writer = begin_message(relay);
    struct bytes key;
    void *value;

    for (uint32_t cursor = 0; map_next(&relay->ports, &cursor, &key, &value);) {
        const struct port *port = value;

        if (port->number < HEALTH_SERVICE_UNPRIVILEGED_PORT) {
            pack_write_uint(&writer, port->number);
        }
    }
    end_message(relay, HEALTH_BIND, &writer);
    if (relay->node.port != 0) {
        send_node(relay);
    }
    for (uint32_t cursor = 0; map_next(&relay->ports, &cursor, &key, &value);) {
        const struct port *port = value;

        send_port(relay, key, port->number, port->count);
    }
}

static enum err on_message(void *data, uint8_t type, struct bytes content)
{
    struct health_relay *relay = data;

    if (type == CHILD_LINK_HEARTBEAT) {
        if (!child_link_is_congested(relay->child.link)) {
            send_state(relay);
        }
        return ERR_OK;
    }
    if (type != HEALTH_WARNING || content.size > TRACE_LINE_MAX) {
        return ERR_PROTOCOL;
    }
    trace(
        TRACE_WARNING, "balancer", "%.*s", TEXT_OF(content)); /* It replaces control characters. */
    return ERR_OK;
}

enum err health_relay_create(struct env *env, struct child_launcher *launcher,
    struct child_observer observer, struct health_relay **out_relay)
{
    static const struct child_supervisor_hooks hooks = {on_started, on_message, NULL};
    struct health_relay *relay = calloc(1, sizeof *relay);
    uint8_t seed[SIPHASH_KEY_SIZE];

    if (relay == NULL) {
        return ERR_NO_MEMORY;
    }
    env_random(env, seed, sizeof seed);
    map_init(&relay->ports, seed, HEALTH_PORTS_MAX);
    buffer_init(&relay->message, CHILD_MESSAGE_MAX);
    relay->child = (struct child_supervisor){
        .env = env, .launcher = launcher, .observer = observer, .hooks = &hooks, .data = relay};
    if (child_supervisor_init(&relay->child) != ERR_OK) {
        health_relay_destroy(&relay);
        return ERR_NO_MEMORY;
    }
    *out_relay = relay;
    return ERR_OK;
}

void health_relay_destroy(struct health_relay **relay)
{
    struct bytes key;
    void *port;

    if (*relay == NULL) {
        return;
    }
    child_supervisor_deinit(&(*relay)->child);
    for (uint32_t cursor = 0; map_next(&(*relay)->ports, &cursor, &key, &port);) {
        free(port);
    }
    map_deinit(&(*relay)->ports);
    buffer_deinit(&(*relay)->message);
    free(*relay);
    *relay = NULL;
}

static void start_child(struct health_relay *relay)
{
    relay->is_started = true;
    child_supervisor_restart(&relay->child);
}

static struct port *add_port(struct health_relay *relay, struct bytes service)
{
    struct port *port = calloc(1, sizeof *port + service.size);

    if (port == NULL) {
        return NULL;
    }
    memcpy(port->key, service.base, service.size);
    if (map_set(&relay->ports, bytes_of(port->key, service.size), port) != ERR_OK) {
        free(port);
        return NULL;
    }
    return port;
}

void health_relay_set(
    struct health_relay *relay, struct bytes service, uint16_t number, uint32_t count)
{
    struct port *port = relay == NULL ? NULL : map_get(&relay->ports, service);
    bool needs_child;

    if (relay == NULL || (port == NULL && number == 0)) {
        return;
    }
    if (number == 0) {
        free(map_remove(&relay->ports, service));
        send_port(relay, service, 0, 0);
        return;
    }
    port = port != NULL ? port : add_port(relay, service);
    if (port == NULL) {
        trace(TRACE_WARNING, "balancer", "no room for the health check node port of %.*s",
            TEXT_OF(service));
        return;
    }
    needs_child =
        !relay->is_started || (number != port->number && number < HEALTH_SERVICE_UNPRIVILEGED_PORT);
    port->number = number;
    port->count = count;
    if (needs_child) {
        start_child(relay);
    } else {
        send_port(relay, service, number, count);
    }
}

void health_relay_set_node(struct health_relay *relay, const struct health_ports_node *node)
{
    if (relay == NULL) {
        return;
    }
    relay->node = *node;
    if (relay->is_started) {
        send_node(relay);
    } else {
        start_child(relay);
    }
}
