/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/health/health_service.h"

#include <stdlib.h>

#include "agent/network/health_ports.h"
#include "base/pack.h"
#include "base/try.h"

struct health_service {
    struct env *env;
    struct health_ports *ports;
    void (*on_port_needed)(struct env *env, uint16_t port);
    bool is_healthy;
    uint64_t heard_ms;
};

static bool is_healthy(void *data)
{
    const struct health_service *service = data;

    return service->is_healthy &&
           env_now_ms(service->env) - service->heard_ms < HEALTH_SERVICE_STALE_MS;
}

static enum err set_service(struct health_service *service, struct pack_reader *reader)
{
    const uint16_t port = (uint16_t)pack_read_uint(reader, UINT16_MAX);
    const uint32_t count = (uint32_t)pack_read_uint(reader, UINT32_MAX);
    const struct bytes key = pack_read_bin(reader, CHILD_MESSAGE_MAX);

    TRY(pack_reader_end(reader));
    if (service->on_port_needed != NULL) {
        service->on_port_needed(service->env, port);
    }
    health_ports_set(service->ports, key, port, count);
    return ERR_OK;
}

static enum err set_node(struct health_service *service, struct pack_reader *reader)
{
    struct health_ports_node node = {.is_healthy = is_healthy, .data = service};

    node.port = (uint16_t)pack_read_uint(reader, UINT16_MAX);
    node.is_leaving = pack_read_bool(reader);
    TRY(pack_reader_end(reader));
    health_ports_set_node(service->ports, &node);
    return ERR_OK;
}

static enum err on_message(void *data, uint8_t type, struct bytes content)
{
    struct health_service *service = data;
    struct pack_reader reader;

    pack_reader_init(&reader, content);
    service->heard_ms = env_now_ms(service->env);
    switch (type) {
    case HEALTH_BIND: /* Only a process needs it, and reads it before it is confined. */
        return ERR_OK;
    case HEALTH_SERVICE:
        return set_service(service, &reader);
    case HEALTH_NODE:
        return set_node(service, &reader);
    case HEALTH_STATE:
        service->is_healthy = pack_read_bool(&reader);
        return pack_reader_end(&reader);
    default:
        return ERR_PROTOCOL;
    }
}

enum err health_service_create(struct env *env, struct child_link *link,
    void (*on_port_needed)(struct env *env, uint16_t port), struct health_service **out_service)
{
    struct health_service *service = calloc(1, sizeof *service);

    if (service == NULL || health_ports_create(env, &service->ports) != ERR_OK) {
        free(service);
        return ERR_NO_MEMORY;
    }
    service->env = env;
    service->on_port_needed = on_port_needed;
    child_link_listen(link, on_message, service);
    *out_service = service;
    return ERR_OK;
}

void health_service_destroy(struct health_service **service)
{
    if (*service != NULL) {
        health_ports_destroy(&(*service)->ports);
    }
    free(*service);
    *service = NULL;
}
