/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Probes whether this node's pods can reach those of other nodes.
 *
 * Each round sends an ICMP echo from this node's pod gateway to that of a few peers, in turn, which
 * takes the path of pod traffic. A peer that does not respond is tried again by TCP, in case ICMP
 * is filtered, and so is its agent. It counts as unreachable only if its agent accepts connections:
 * a node that is down says nothing about the network.
 *
 * Owner    the caller's storage.
 * Thread   one at a time; nothing blocks.
 * Limit    PEER_PROBE_SLOTS peers per round.
 */
#ifndef AGENT_NETWORK_PEER_PROBE_LINUX_H
#define AGENT_NETWORK_PEER_PROBE_LINUX_H

#include "base/buffer.h"
#include "base/ip.h"

#define PEER_PROBE_SLOTS 4
/* A peer is unreachable after this many consecutive rounds in which only its agent responds. */
#define PEER_PROBE_MISSES 3
#define PEER_PROBE_NAME_MAX 64
#define PEER_PROBE_TEXT_MAX (PEER_PROBE_SLOTS * (PEER_PROBE_NAME_MAX + 2))

/* Addresses are IPv4. */
struct peer_probe_peer {
    char name[PEER_PROBE_NAME_MAX];
    struct ip node, gateway;
};

struct peer_probe_slot {
    struct peer_probe_peer peer; /* `node.size` 0: the slot is free. */
    int to_gateway, to_agent;    /* TCP sockets, or -1. */
    unsigned misses;
    bool has_echoed;
};

struct peer_probe {
    struct ip gateway; /* This node's pod gateway. */
    uint16_t agent_port;
    int icmp; /* -1: not open. */
    /* An array of struct peer_probe_peer, which the caller may replace at any time. */
    struct buffer peers;
    size_t next;
    unsigned silent_rounds; /* Rounds since any peer's pod gateway responded. */
    struct peer_probe_slot slots[PEER_PROBE_SLOTS];
};

void peer_probe_init(struct peer_probe *probe, const struct ip *gateway, uint16_t agent_port);
void peer_probe_deinit(struct peer_probe *probe);

/* Collect the responses to the last round and start the next. `out_names` gets the unreachable
 * peers. Returns true if at least one peer is unreachable and no peer's pod gateway has responded
 * recently. */
bool peer_probe_round(struct peer_probe *probe, char out_names[PEER_PROBE_TEXT_MAX]);

#endif
