/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lists of ports as text, such as "53/UDP,80/TCP,8000-8999", and the two places in objects that
 * record which of the nodes' ports are in use. An item without a protocol stands for all three.
 *
 * A key identifies a protocol and a port number.
 *
 * Owner    the caller's storage; texts are borrowed.
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_NETWORK_PORT_LIST_H
#define SCHEMA_NETWORK_PORT_LIST_H

#include "base/ip.h"
#include "schema/tree.h"

/* The Node annotation with the ports on which the host's processes listen. */
#define PORT_LIST_ANNOTATION "reckon.dev/listening-ports"

/* The Service condition whose message ends with PORT_LIST_HELD and the ports that it holds. */
#define PORT_LIST_CONDITION "reckon.dev/LoadBalancerPorts"
#define PORT_LIST_HELD "holds ports: "

enum port_protocol { PORT_TCP, PORT_UDP, PORT_SCTP, PORT_PROTOCOLS };

#define PORT_LIST_KEY(protocol, number) ((uint32_t)(protocol) << 16 | (uint16_t)(number))
#define PORT_LIST_KEYS (PORT_PROTOCOLS << 16)

struct port_bitmap {
    uint8_t bits[PORT_LIST_KEYS / 8];
};

/* An unknown or empty `protocol` means TCP. */
uint32_t port_list_key(struct bytes protocol, int64_t number);

/* The key of a ServicePort's `port`. */
uint32_t port_list_service_key(const struct doc *port);

/* Call `on_port` for each hostPort of the pod. `ip` is its hostIP, or NULL for all addresses. */
void port_list_of_pod(const struct doc *pod,
    void (*on_port)(void *data, const struct ip *ip, uint32_t key), void *data);

/* Call `on_key`, which may be NULL, for each port. Returns false at the first invalid item. */
bool port_list_each(struct bytes list, void (*on_key)(void *data, uint32_t key), void *data);

/* Sort the keys and write them as a list. The result's base is NULL without memory. */
struct bytes port_list_format(struct arena *arena, uint32_t *keys, uint32_t count);

/* Find the ports that a Service with these status.conditions holds. False if there is no record. */
bool port_list_find_held(const struct doc *conditions, struct bytes *out_list);

/* Add the ports of `list`, up to its first invalid item. */
void port_bitmap_add(struct port_bitmap *bitmap, struct bytes list);

static inline void port_bitmap_set(struct port_bitmap *bitmap, uint32_t key)
{
    bitmap->bits[key / 8] |= (uint8_t)(1 << key % 8);
}

static inline bool port_bitmap_has(const struct port_bitmap *bitmap, uint32_t key)
{
    return (bitmap->bits[key / 8] >> key % 8 & 1) != 0;
}

#endif
