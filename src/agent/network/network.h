/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What an agent asks of its node's network: a namespace with an address for each pod.
 *
 * bridge_linux.h is the real one (network namespaces, veth pairs, a bridge, nftables); tests have
 * one on paper (tests/support/network_paper.h). Everything a network knows survives an agent's
 * restart: list() tells of the pods that were set up before.
 *
 *   configure() once the Node has its podCIDR ─▶ pod_start() ─▶ ... ─▶ pod_stop()
 *   routes() whenever other nodes come, go or change their address or podCIDR
 *
 * Owner    create by the implementation; handles are names (the pods' uids), not pointers.
 * Thread   loop thread. Work that blocks happens on the implementation's worker.
 * Limit    NETWORK_PODS_MAX pods, NETWORK_PORTS_MAX host ports of a pod, NETWORK_ROUTES_MAX
 *          routes.
 * Promise  every accepted call is answered exactly once by its callback, never before the call has
 *          returned; calls for one pod are carried out in their order. Each is idempotent:
 *          pod_start() of a pod that is set up gives it the address it has, pod_stop() of one
 * unknown succeeds. What a failed pod_start() made is removed again.
 */
#ifndef AGENT_NETWORK_NETWORK_H
#define AGENT_NETWORK_NETWORK_H

#include "base/buffer.h"
#include "base/env.h"
#include "base/err.h"
#include "base/error.h"

#define NETWORK_BRIDGE "reckon0" /* The pods', where no other name is given. */
#define NETWORK_TUNNEL "reckon-vxlan"
#define NETWORK_TUNNEL_PORT 8472 /* UDP; Linux's and Flannel's default. */
#define NETWORK_PODS_MAX 4096
#define NETWORK_PORTS_MAX 1024
#define NETWORK_ROUTES_MAX 20005 /* Two for each node, those to Services, and cluster DNS. */
#define NETWORK_PATH_MAX 512
#define NETWORK_ADDRESS_MAX 46 /* Bytes of an address' text with its NUL. */

struct network;

enum network_protocol { NETWORK_TCP, NETWORK_UDP, NETWORK_SCTP };

/* A port of the node that leads to the pod. */
struct network_port {
    enum network_protocol protocol;
    uint16_t host_port, container_port;
    const char *host_ip; /* Only what arrives at this address; NULL or "": any. */
};

/* Texts are copied. */
struct network_pod {
    const char *pod_uid; /* Its id. */
    const char *namespace;
    const char *name;
    const struct network_port *ports; /* Those with a hostPort. */
    size_t ports_count;
    bool has_user_namespace; /* A new one owns the network namespace. */
};

/* Lives until the callback returns. */
struct network_status {
    const char *pod_uid;
    const char *netns;    /* Path of the pinned namespace, for runtime_sandbox.netns. */
    const char *address;  /* "10.244.1.7", for status.podIP and podIPs. */
    const char *address6; /* "fd00:10:244:1::7"; "" where the node has no podCIDR of IPv6. */
};

/* All pods' addresses of IPv6, where nothing else is said: each node has a part, as of IPv4. */
#define NETWORK_CLUSTER6 "fd00:10:244::/48"

/* Where another node's pods are; or the addresses of Services, which this node's packet filter
 * leads on: without any way to them nobody on the node could ask for one. */
struct network_route {
    const char *cidr;    /* Its podCIDR, "10.244.2.0/24". */
    const char *gateway; /* Its InternalIP of the same family; NULL: of Services. */
    const char *node;    /* Its name, for messages; may be NULL. */
    const char *address; /* Its IPv4 InternalIP, where a tunnel ends; NULL: `gateway`. */
    bool is_dns;         /* Not a route: `cidr` is the node's own address for cluster DNS. */
};

/* What a network reports by itself. */
struct network_hooks {
    /* Another program changed the tables of the Service proxy. If that is not certain, because
     * notifications were lost, it may also have been the proxy itself. */
    void (*on_rules_changed)(void *data, bool is_certain);
    /* `nodes` names running nodes whose pods do not respond, and is "" once all do. `is_isolated`:
     * no other node's pods respond either. */
    void (*on_reachability_changed)(void *data, const char *nodes, bool is_isolated);
    /* What another program changed on the host cannot be restored; it is tried again. */
    void (*on_repair_failed)(void *data, const char *text);
    void *data;
    /* A pod_start() has succeeded, or a pod_stop() if `status` is NULL. Precedes its callback. */
    void (*on_addresses_changed)(
        void *data, const char *pod_uid, const struct network_status *status);
    /* Why some pod can send from any address although it is not exempt; the code is ERR_OK if none
     * can. Precedes on_addresses_changed() for such a pod, and may repeat itself. */
    void (*on_sources_checked)(void *data, const struct error *failure);
};

typedef void (*network_done_fn)(void *data, const struct error *error);
/* `status` is NULL where `error` says what failed: the text for an event of reason
 * FailedCreatePodSandBox. ERR_TOO_MANY: no address is left. */
typedef void (*network_started_fn)(
    void *data, const struct error *error, const struct network_status *status);
/* Called for each pod, and at the end once with NULL. */
typedef void (*network_listed_fn)(void *data, const struct network_status *status);

struct network_ops {
    /* This node's own podCIDRs: one of IPv4, and behind a comma one of IPv6 where the cluster has
     * it; a machine without IPv6 does without the second. Until it is answered without an error
     * pod_start() is answered with ERR_UNAVAILABLE. ERR_STALE: pods have addresses of another
     * podCIDR. ERR_CONFLICT: pods use another kind of network. ERR_UNSUPPORTED names what the
     * machine lacks. ERR_BUSY: a CNI plugin is yet to be installed, perhaps by a pod in the host's
     * network; ask again. */
    void (*configure)(struct network *, const char *pod_cidrs, network_done_fn, void *);
    void (*pod_start)(struct network *, const struct network_pod *, network_started_fn, void *);
    /* After the pod's processes are gone: remove namespace, link and rules, free the address. */
    void (*pod_stop)(struct network *, const char *pod_uid, network_done_fn, void *);
    /* All other nodes; replaces what was told before. */
    void (*routes)(
        struct network *, const struct network_route *, size_t count, network_done_fn, void *);
    void (*list)(struct network *, network_listed_fn, void *);
    /* Let the pods of these comma-separated namespaces, and no others, send from any address. Takes
     * the buffer's contents. NULL if the implementation checks no source addresses. */
    void (*exempt)(struct network *, struct buffer *namespaces);
    /* Treat a free IPv4 address of the podCIDR as just freed; ignore any other. May be NULL. */
    void (*avoid)(struct network *, struct bytes address);
    /* Calls that wait are carried out and answered first. Pods stay as they are. */
    void (*destroy)(struct network *);
};

/* Implementations begin with this. */
struct network {
    const struct network_ops *ops;
    struct network_hooks hooks; /* Set by the user; zeroed: nothing is reported. */
};

#endif
