/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The current UDP endpoints of Service front ends, used to find stale conntrack entries.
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
    uint32_t plan;   /* Plan sequence number; only a front end's latest plan counts. */
    struct ip front; /* The front end's address; unspecified for a node port. */
    struct ip end;   /* The endpoint's address; size 0 if there is none. */
    uint16_t front_port, end_port;
};

struct udp_flow {
    struct ip front, end;
    uint16_t front_port, end_port;
    bool is_elsewhere; /* `front` is not an address of this node. */
};

/* Whether the flow goes through a front end in `ends` to an endpoint that was removed from it. */
bool udp_end_is_stale(const struct udp_end *ends, size_t count, const struct udp_flow *flow);

#endif
