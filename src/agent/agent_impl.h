/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The node agent does the work of the kubelet, kube-proxy and cluster DNS. Confined children
 * (confinement/child_linux.h) read the untrusted input.
 *
 * It is an ordinary API client. Reflectors watch the node's pods, its Node, and the cluster's
 * Services and routes. Each pod has a worker (pod_worker.h) that feeds events to a pure state
 * machine (pod_life.h) and performs the actions that it returns. The container runtime, the network
 * and volumes are behind interfaces, so that the simulator can replace them. All decisions are made
 * on the event loop, and blocking calls run on worker threads. Containers and kernel rules outlive
 * the process: a restarted agent finds them, adopts those that are still needed and removes the
 * rest.
 *
 * This header defines the state that the agent's source files share.
 *
 * Owner    agent.c; only the files agent*.c include this.
 * Thread   loop thread.
 */
#ifndef AGENT_AGENT_IMPL_H
#define AGENT_AGENT_IMPL_H

#include "agent/agent.h"
#include "agent/confinement/child_health.h"
#include "agent/devices/device_manager.h"
#include "agent/dns/call_reporter.h"
#include "agent/dns/cluster_dns.h"
#include "agent/eviction/eviction_manager.h"
#include "agent/network/health/health_relay.h"
#include "agent/network/host_port_conflict.h"
#include "agent/network/pod_drain.h"
#include "agent/network/service_range.h"
#include "agent/network/service_source.h"
#include "agent/node.h"
#include "agent/object_source.h"
#include "agent/pod/orphans.h"
#include "agent/probes/probe_relay.h"
#include "agent/restore/volume_inventory.h"
#include "agent/shutdown/node_shutdown.h"
#include "agent/stats/stats_collector.h"
#include "agent/volumes/attachments.h"
#include "agent/volumes/csi_node.h"
#include "agent/volumes/reclaim.h"
#include "agent/volumes/trash_purge.h"
#include "api/client/reflector.h"
#include "base/map.h"

#define AGENT_TEXT_MAX 640

struct agent {
    struct agent_options options;
    struct pod_worker_shared shared;
    struct pod_admission gate;
    struct pressure pressure;
    struct eviction_manager *eviction_manager; /* NULL if eviction is disabled. */
    struct stats_collector *stats_collector;
    struct volume_stats *volume_stats;
    struct event_recorder *recorder;
    struct event_limit event_limit;
    struct object_source *source;
    struct reclaim *reclaim;
    struct trash_purge trash;
    struct child_health children;
    uint64_t image_child_failures[CHILD_HEALTH_KINDS]; /* Those that were reported. */
    struct node *node;
    struct csi_node *csi_node;      /* NULL if driver registration is disabled. */
    struct device_manager *devices; /* NULL if device support is disabled. */
    struct volumes_source objects;  /* Fetches through `source`. */
    struct attachments *attachments;
    struct volume_inventory inventory;
    struct env_timer *restore_timer;
    uint64_t incarnation; /* The last one that the workers were told of. */
    struct probe_relay *probes;
    struct health_relay *health;
    struct reflector *pods;
    struct reflector *nodes;             /* Watches only this node. */
    struct reflector *routes;            /* Watches the NodeRoutes of all nodes. */
    struct reflector *exempt_namespaces; /* Their pods may send from any address. */
    struct env_timer *exempt_timer;
    struct service_feed *feed;
    struct host_port_conflict_watch conflicts;
    struct listening_ports listening;
    struct service_range range;      /* The Service CIDRs. */
    struct service_source *services; /* NULL without a packet filter. */
    struct cluster_dns *names;
    struct call_reporter calls;
    struct pod_drain *pod_drain;
    struct node_shutdown *shutdown; /* NULL until the node shuts down. */
    struct env_timer *timer;        /* Retries network setup and updates routes. */
    struct map workers;             /* Pod workers by pod UID. */
    struct orphans *found_orphans;  /* Pods left behind by an earlier agent. */
    /* Pending calls of destroyed pod workers, and handler commands; see pod_worker_shared. */
    struct list orphans, commands;
    bool is_network_ready;
    /* No CNI plugin yet. Host-network pods still run, because one may install it. */
    bool awaits_cni;
    bool is_configuring;
    bool has_listed_sandboxes;
    bool is_routing;
    bool are_routes_due;
    bool are_nodes_due;                 /* The Service proxy has not received the latest routes. */
    bool is_displaced;                  /* Another machine has the Node, and so its pods. */
    bool is_replaced;                   /* The API says so, and refuses this agent. */
    bool has_begun;                     /* The agent has started to manage pods. */
    char unready[AGENT_TEXT_MAX];       /* The last reason why the network is not ready. */
    char pod_cidrs[64];                 /* In the format of network.h. */
    char address6[NETWORK_ADDRESS_MAX]; /* The node's IPv6 address, once pods have IPv6. */
};

/* Start a worker for the pod. `is_adopted` is as in pod_worker_start(). */
void agent_workers_add(struct agent *agent, const struct doc *pod, bool is_adopted);

/* Remove all pods from this machine when it is displaced, and restart the agent when that ends. */
void agent_workers_set_displaced(struct agent *agent, bool is_displaced);

/* Stop all pods, because another machine has joined under the node's name. `data` is the agent. */
void agent_workers_set_replaced(void *data);

/* If the agent was displaced before it began, stop the containers whose pods are gone. */
void agent_workers_stop_found(struct agent *agent);

/* The pods of an earlier machine with this name still list addresses. Those are given out last. */
void agent_workers_avoid_addresses(struct agent *agent);

/* Start the worker of a pod that came back while its orphaned resources were being removed. `data`
 * is the agent. */
void agent_workers_add_returned(void *data, const char *pod_uid);

/* Deliver a deletion that the worker has not seen yet; `data` is the agent. */
void agent_workers_catch_up(void *data, struct pod_worker *worker);

/* The callback for a worker that has ended; `data` is the agent. */
void agent_workers_remove(void *data, struct pod_worker *worker);

/* From now on, report the pods and volumes after each restore. ERR_NO_MEMORY. */
MUST_USE enum err agent_restore_start(struct agent *agent);

/* Create `probes` and `health`, if the options have their launchers. ERR_NO_MEMORY. */
MUST_USE enum err agent_children_create(struct agent *agent);

/* Turns what happens to the children into Events and the node's annotation. */
struct child_observer agent_children_observer(struct agent *agent);

/* Create `devices`, if the options ask for it. */
MUST_USE enum err agent_devices_create(struct agent *agent);

/* Start enforcing NetworkPolicies if the node's pods and sandboxes are known. Call this before any
 * sandbox is started. The others are callbacks whose `data` is the agent. */
void agent_isolation_begin(struct agent *agent);
void agent_isolation_take_addresses(
    void *data, const char *pod_uid, const struct network_status *status);
void agent_isolation_take_source_check(void *data, const struct error *failure);
void agent_isolation_wake_pod(void *data, struct bytes pod_uid);

/* Watch which namespaces are exempt from the check of source addresses. ERR_NO_MEMORY. */
MUST_USE enum err agent_source_check_start(struct agent *agent);

/* Tell the network where the other nodes' pods are, now or once it is ready. */
void agent_routes_update(struct agent *agent);

/* Callbacks that turn the network's reports into repairs, Events and the node's condition. */
struct network_hooks agent_routes_hooks(struct agent *agent);

#endif
