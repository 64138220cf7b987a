/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The network of a node on Linux: a bridge, a veth pair and a pinned namespace per pod.
 *
 *   pod's namespace ── eth0 ═ veth ═ rk<hash> ── bridge (first address of the podCIDR) ── routes
 *   DATA/netns/<uid>                                                  to the other nodes' podCIDRs
 *
 * Of IPv6 a pod has the same place in the node's podCIDR as of IPv4, and reaches all by the bridge.
 *
 * It works in the network namespace in which it is created, whether that is the host's or a node's
 * own; nothing outside of it is touched. Links, addresses and routes go by netlink (rtnetlink(7)),
 * host ports and masquerade by nftables (ruleset.h). Other nodes are reached by a direct route
 * or through a VXLAN link. Once configured, it repairs whatever others change of all that, and
 * probes other nodes (peer_probe_linux.h). With BRIDGE_CNI, plugins connect the pods instead.
 *
 * On disk: DATA/netns/<uid>, where the namespace is mounted, and DATA/network/<uid>, the pod's
 * address and ports (pod_record.h), written before anything is set up.
 *
 * Owner    bridge_linux_create(); destroyed through its ops. bridge_linux_remove() takes all back.
 * Thread   loop thread; what blocks runs on a worker of its own.
 * Limit    Needs CAP_NET_ADMIN and CAP_SYS_ADMIN.
 */
#ifndef AGENT_NETWORK_BRIDGE_LINUX_H
#define AGENT_NETWORK_BRIDGE_LINUX_H

#include "agent/network/network.h"

enum bridge_mode {
    BRIDGE_AUTO,   /* A direct route to nodes on the same link, VXLAN to others. */
    BRIDGE_DIRECT, /* Only direct routes. */
    BRIDGE_VXLAN,  /* Only VXLAN. */
    BRIDGE_CNI     /* No bridge and no routes: CNI plugins do the work. */
};

/* By its word for --pod-network; BRIDGE_AUTO for NULL. */
enum bridge_mode bridge_linux_mode(const char *name);

/* Texts are copied. */
struct bridge_linux_options {
    const char *dir;    /* DATA, which exists; `netns` and `network` are made in it. */
    const char *bridge; /* Name of the bridge, at most 15 bytes; NULL: "reckon0". */
    /* Where all pods' addresses come from: "10.244.0.0/16", and behind a comma those of IPv6, where
     * they are not of NETWORK_CLUSTER6. */
    const char *cluster_cidr;
    uint32_t
        mtu; /* Of the pods' links; 0: that of the link with `address`, or the default route. */
    enum bridge_mode mode;
    const char *address;   /* The node's; NULL: there is no tunnel, and nothing is probed. */
    uint16_t agent_port;   /* Where other nodes' agents listen. */
    uint16_t dns_tcp_port; /* Where cluster DNS listens for TCP; 0: on port 53. */
    const char *cni_conf_dir, *cni_bin_dirs; /* As in cni/cni_linux.h. */
};

/* Reads what is on disk. ERR_INVALID, ERR_IO, ERR_NO_MEMORY; ERR_UNSUPPORTED names what the machine
 * does not allow. */
MUST_USE enum err bridge_linux_create(struct env *env, const struct bridge_linux_options *options,
    struct network **out_network, struct error *error);

/* Remove every trace of a network that no process uses: pods, bridge, routes, rules, files. Blocks.
 * What is not there is not missed. */
MUST_USE enum err bridge_linux_remove(
    struct env *env, const struct bridge_linux_options *options, struct error *error);

#endif
