/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The classic BPF program that lets a pod send only from its own addresses. It runs as a tc filter
 * on the node's end of the pod's veth pair, before the bridge, conntrack and any NetworkPolicy
 * (docs/internals/decisions/0390-pod-source-addresses.md).
 *
 * It passes untagged IPv4, ARP and IPv6 from the pod's MAC and IP addresses. ARP and neighbor
 * discovery may announce only these addresses.
 *
 * Owner    the caller's storage.
 * Thread   any: pure functions.
 */
#ifndef AGENT_NETWORK_ISOLATION_SOURCE_FILTER_H
#define AGENT_NETWORK_ISOLATION_SOURCE_FILTER_H

#include <linux/filter.h>

#include "base/ip.h"

#define SOURCE_FILTER_LENGTH_MAX 104

struct source_filter_pod {
    uint8_t mac[6];
    struct ip address;
    struct ip address6; /* `size` 0: the pod may send no IPv6. */
};

struct source_filter {
    struct sock_filter code[SOURCE_FILTER_LENGTH_MAX];
    uint16_t length;
};

/* The program returns TC_ACT_SHOT to drop a frame, and otherwise TC_ACT_UNSPEC. */
void source_filter_build(const struct source_filter_pod *pod, struct source_filter *out_filter);

#endif
