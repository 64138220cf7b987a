/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Inside the network of a node: what its parts share.
 *
 * Owner    bridge_linux.c; only the files bridge_linux*.c include this.
 * Thread   the worker, but for bridge_linux.c's own callers of ops.
 */
#ifndef AGENT_NETWORK_BRIDGE_LINUX_IMPL_H
#define AGENT_NETWORK_BRIDGE_LINUX_IMPL_H

#include <net/if.h>

#include "agent/network/address_pool.h"
#include "agent/network/bridge_linux.h"
#include "agent/network/cni/cni_linux.h"
#include "agent/network/cni/cni_pool.h"
#include "agent/network/host_watch_linux.h"
#include "agent/network/peer_probe_linux.h"
#include "agent/network/pod_record.h"
#include "agent/network/rtnetlink_linux.h"
#include "base/list.h"

/* A struct network_route, parsed. */
struct bridge_route {
    struct ip_network to;
    struct ip gateway; /* `size` 0: there is none of this family, or it is of Services. */
    struct ip node;    /* IPv4; `size` 0: of Services, or not known. */
    char name[PEER_PROBE_NAME_MAX];
    bool is_dns;
};

/* The links, addresses and routes that the kernel has. */
struct bridge_snapshot {
    struct buffer links;     /* Of struct rtnetlink_link. */
    struct buffer addresses; /* Of struct bridge_address. */
    struct buffer routes;    /* Of struct rtnetlink_route. */
    enum err err;
};

struct bridge_address {
    uint32_t link;
    struct ip ip;
};

struct bridge {
    struct network network;
    struct env *env;
    struct env_worker *worker;
    struct bridge_repair *repair; /* NULL until it is configured. */
    bool is_closing;
    enum bridge_mode mode;
    struct ip address; /* The node's; `size` 0: not known. */
    uint16_t agent_port, dns_tcp_port;
    struct cni cni;
    struct cni_pool cni_pool;
    struct list pod_calls; /* Unanswered starts and stops, oldest first; the loop thread's. */
    int home;              /* The namespace in which we were created. */
    char bridge_name[IF_NAMESIZE];
    char netns_dir[NETWORK_PATH_MAX];
    char record_dir[NETWORK_PATH_MAX];
    char freed_path[NETWORK_PATH_MAX];
    struct cidr cluster;
    struct ip_network cluster6;
    /* What follows is the worker's. */
    uint32_t mtu; /* 0: yet to be found out. */
    bool is_configured;
    bool are_ports_apart;     /* As of bridge_ports_update(), which sets this */
    bool is_filtering;        /* or this. */
    struct address_pool pool; /* Once it is configured. */
    struct ip_network pods6;  /* A pod has the same place here as in the pool; `size` 0: none. */
    struct list pods;         /* Of struct pod_record. */
    size_t pods_count;
    struct bridge_route *routes; /* Sorted by `to`. */
    size_t routes_count;
    bool has_routes;      /* They were told; until then, those of the kernel stay. */
    bool has_tunnel;      /* Some of them go through it. */
    struct ip dns;        /* The node's address for cluster DNS; `size` 0: not known. */
    struct buffer filter; /* The text of the rules that the kernel has; empty: not known. */
    struct buffer exempt_namespaces; /* As of network_ops.exempt(), */
    bool has_exemptions;             /* once that was called. */
    struct error unchecked;          /* Why the kernel cannot check source addresses. */
};

/* -- Namespaces (bridge_linux_netns.c) --------------------------------------------------------- */

/* Make a namespace and mount it at `path`; nothing happens where one is mounted there. */
MUST_USE enum err bridge_pin(
    const struct bridge *bridge, const char *path, bool has_user_namespace, struct error *error);
bool bridge_is_pinned(const char *path);
/* The second mount of a pod's namespace, which CNI plugins get. */
void bridge_shared_path(const char *pod_uid, char out_path[NETWORK_PATH_MAX]);
MUST_USE enum err bridge_share(const char *path, const char *shared_path, struct error *error);
/* Take the mount and the file away; what is not there is not missed. */
MUST_USE enum err bridge_unpin(const char *path, struct error *error);
/* The namespace at `path` as a descriptor. */
MUST_USE enum err bridge_namespace_open(const char *path, int *out_file, struct error *error);
void bridge_namespace_close(int *file);
/* This thread moves into the namespace at `path`, and back. */
MUST_USE enum err bridge_enter(const char *path, int *out_file, struct error *error);
void bridge_leave(const struct bridge *bridge, int *file);
/* Whether the kernel has IPv6. */
bool bridge_has_ipv6(void);
/* Whether the file `name` of /proc/sys/net begins with `digit`. */
bool bridge_sysctl_is(const char *name, char digit);
/* Make the node ignore IPv6 router advertisements on `link`, if it exists and has IPv6. Otherwise
 * a pod with CAP_NET_RAW could become the node's router (CVE-2020-10749). */
MUST_USE enum err bridge_ignore_routers(const char *link, struct error *error);
/* Set a numeric sysctl unless it has that value, or with `is_minimum` a larger one. */
MUST_USE enum err bridge_sysctl_ensure(
    const char *name, unsigned long value, bool is_minimum, struct error *error);
/* Write `value` to the file `name` of /proc/sys/net of this thread's namespace. */
MUST_USE enum err bridge_sysctl(const char *name, const char *value, struct error *error);

/* -- Packet filter (bridge_linux_filter.c) ----------------------------------------------------- */

/* Replace the table by what the pods and the tunnel need, unless that is what it was last time. */
MUST_USE enum err bridge_filter_update(struct bridge *bridge, struct error *error);
/* Let pod traffic pass other programs' firewalls. */
MUST_USE enum err bridge_filter_open(const struct bridge *bridge, struct error *error);
/* Delete the conntrack entries of UDP flows to the pod's host ports that lead elsewhere. */
void bridge_filter_forget(
    const struct bridge *bridge, const struct pod_record *record, bool is_gone);

/* -- The node (bridge_linux_node.c) ------------------------------------------------------------ */

MUST_USE enum err bridge_snapshot_take(
    struct bridge_snapshot *snapshot, struct rtnetlink *rtnetlink, struct error *error);
void bridge_snapshot_deinit(struct bridge_snapshot *snapshot);
/* NULL if there is none. */
const struct rtnetlink_link *bridge_snapshot_link(
    const struct bridge_snapshot *snapshot, const char *name);
/* The link that has the address; 0 if none has. */
uint32_t bridge_snapshot_holder(const struct bridge_snapshot *snapshot, const struct ip *address);

MUST_USE enum err bridge_configure(
    struct bridge *bridge, const char *pod_cidrs, struct error *error);
/* These two change only what is wrong: the sysctls; and links, addresses, routes and rules. */
MUST_USE enum err bridge_node_set_sysctls(struct bridge *bridge, struct error *error);
MUST_USE enum err bridge_node_reconcile(struct bridge *bridge, struct error *error);

/* -- Routes and the tunnel (bridge_linux_routes.c, bridge_linux_tunnel.c) ---------------------- */

/* Parse and sort; the caller frees the result. */
MUST_USE enum err bridge_routes_read(const struct network_route *routes, size_t count,
    struct bridge_route **out_routes, struct error *error);
/* Make the kernel's routes to the cluster those of bridge->routes. A route that fails does not keep
 * the others from being set; the first error counts. */
MUST_USE enum err bridge_routes_reconcile(
    struct bridge *bridge, struct rtnetlink *rtnetlink, struct error *error);

/* Create or repair the VXLAN link, and make its peers the nodes of the routes that `is_tunneled`
 * marks. */
MUST_USE enum err bridge_tunnel_reconcile(struct bridge *bridge, struct rtnetlink *rtnetlink,
    const struct bridge_snapshot *snapshot, const bool *is_tunneled, uint32_t *out_index,
    struct error *error);
/* The next hop of a route on the VXLAN link. */
struct ip bridge_tunnel_gateway(const struct bridge_route *route);

/* -- Keeping it so (bridge_linux_repair.c); loop thread ---------------------------------------- */

/* Begin to watch and repair. ERR_NO_MEMORY, ERR_TOO_MANY, errors of host_watch_create(). */
MUST_USE enum err bridge_repair_start(struct bridge *bridge, struct error *error);
/* Compare the links with what they should be, soon. Accepts a bridge that was never started. */
void bridge_repair_links(struct bridge *bridge);
/* Probe the nodes of these routes. */
void bridge_repair_set_peers(
    struct bridge *bridge, const struct bridge_route *routes, size_t count);
/* Before the worker is destroyed; after it. Both accept a bridge that was never started. */
void bridge_repair_stop(struct bridge *bridge);
void bridge_repair_destroy(struct bridge *bridge);

/* -- Ports of the bridge (bridge_linux_port.c) ------------------------------------------------- */

/* What pods of this node send one another passes the node's packet filter: through the node itself,
 * or on the bridge where the kernel filters there. Set up the bridge's own part of that, and the
 * port of every pod. */
MUST_USE enum err bridge_ports_update(
    struct bridge *bridge, struct rtnetlink *rtnetlink, struct error *error);
/* Only the sysctls of that, and the ports if the kernel has begun or ceased to filter on bridges.
 */
MUST_USE enum err bridge_ports_check(struct bridge *bridge, struct error *error);
/* The port of a new pod; `index` is its link's. */
MUST_USE enum err bridge_port_add(
    struct bridge *bridge, struct rtnetlink *rtnetlink, uint32_t index, struct error *error);
/* Attach the pod's source filter to its `port`, or remove it if the pod is exempt. A kernel without
 * support sets bridge->unchecked, and is no error. */
MUST_USE enum err bridge_source_check(struct bridge *bridge, struct rtnetlink *rtnetlink,
    struct pod_record *record, const struct rtnetlink_link *port, struct error *error);

/* -- Freed addresses (bridge_linux_release.c); failures are logged ----------------------------- */

/* Delete the conntrack entries of a pod that has stopped. */
void bridge_release_flows(
    const struct bridge *bridge, const struct pod_record *record, struct ip address6);
/* Return the address to the pool, and record that on disk. */
void bridge_release_address(struct bridge *bridge, uint32_t address);
/* Tell a new pool which addresses were freed, and in which order. */
void bridge_release_load(struct bridge *bridge);

/* -- Pods (bridge_linux_pod.c) ----------------------------------------------------------------- */

/* Read all records of the folder. */
MUST_USE enum err bridge_pods_load(struct bridge *bridge, struct error *error);
struct pod_record *bridge_pod_find(const struct bridge *bridge, const char *pod_uid);
/* Takes `record` over, which has no address yet. Not for CNI. */
MUST_USE enum err bridge_pod_start(
    struct bridge *bridge, struct pod_record *record, struct error *error);
/* With CNI, a pod starts in three steps. Only the second one calls plugins; it may run on any
 * thread. The last one takes `record` over, and gets and returns the result of the second. */
bool bridge_pod_is_connected(const struct bridge *bridge, const char *pod_uid);
MUST_USE enum err bridge_pod_connect(const struct bridge *bridge, struct pod_record *record,
    const struct cni_pod *names, struct error *error);
MUST_USE enum err bridge_pod_adopt(
    struct bridge *bridge, struct pod_record *record, enum err result, struct error *error);
/* The part of bridge_pod_stop() that calls plugins; on any thread. */
MUST_USE enum err bridge_pod_disconnect(
    const struct bridge *bridge, const char *pod_uid, struct error *error);
/* Connect a pod that has an address; what is there already stays. */
MUST_USE enum err bridge_pod_set_up(
    struct bridge *bridge, struct pod_record *record, struct error *error);
/* The Ethernet address of the pod or node with this IPv4 address. */
void bridge_hardware_of(uint32_t address, uint8_t out_hardware[RTNETLINK_HARDWARE_SIZE]);
MUST_USE enum err bridge_pod_stop(struct bridge *bridge, const char *pod_uid, struct error *error);
/* Its address of IPv6; `size` 0: it has none. */
struct ip bridge_pod_address6(const struct bridge *bridge, uint32_t address);
/* The node's end of the pod's cable: a name that the uid alone decides. */
void bridge_link_name(const char *pod_uid, char out_name[IF_NAMESIZE]);
void bridge_pod_path(const char *dir, const char *pod_uid, char out_path[NETWORK_PATH_MAX]);
/* Delete the link of that name; what is not there is not missed. */
MUST_USE enum err bridge_link_delete(
    struct rtnetlink *rtnetlink, const char *name, struct error *error);

#endif
