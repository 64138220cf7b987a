/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Where a front end of a Service leads by UDP.
 *
 * Owner    the caller's storage.
 * Thread   any: pure functions.
 */
#ifndef AGENT_NETWORK_UDP_END_H
#define AGENT_NETWORK_UDP_END_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/ip.h"

struct udp_end {
    uint32_t plan;   /* Of several plans for a front end the one with the highest number counts. */
    struct ip front; /* Its address; 0.0.0.0 and ::: any address of the node. */
    struct ip end;   /* An endpoint's; `size` 0: it has none. */
    uint16_t front_port, end_port;
};

struct udp_flow {
    struct ip front, end;
    uint16_t front_port, end_port;
    bool is_elsewhere; /* `front` is no address of the node. */
};

/* Whether the flow goes through a front end of `ends` to an endpoint that it has not. */
bool udp_end_is_stale(const struct udp_end *ends, size_t count, const struct udp_flow *flow);

#endif
