/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A node agent: an ordinary client of the API that runs the pods bound to its node.
 *
 *   LOOKING (what an earlier agent left) ──▶ WORKING
 *
 * Owner    create/destroy. runtime, network, volumes and filter stay the caller's, who destroys
 *          them before the agent: what they have not answered by then they never will. What they
 *          run stays as it is.
 * Thread   loop thread.
 * Limit    AGENT_PODS_MAX pods; further ones are left alone with a trace.
 */
#ifndef AGENT_AGENT_H
#define AGENT_AGENT_H

#include "agent/config/kubelet_flags.h"
#include "agent/network/network.h"
#include "agent/network/packet_filter.h"
#include "agent/network/ports/listening_ports.h"
#include "agent/pod_worker.h"
#include "agent/runtime/runtime.h"
#include "agent/stats/stats_export.h"
#include "agent/volumes/volumes.h"
#include "api/client/api_client.h"
#include "schema/config/cluster_config.h"

#define AGENT_PODS_MAX 4096

struct agent;
struct child_launcher;
struct dns_launcher;

/* Texts, `host` and what is pointed to outlive the agent. */
struct agent_options {
    struct env *env;
    struct api_client *client;
    struct runtime *runtime;
    struct network *network;
    struct volumes *volumes;
    struct packet_filter *filter;          /* For Services; NULL: they are not looked at. */
    bool leaves_services, leaves_policies; /* To other programs, such as kube-proxy. */
    bool has_cni;
    const struct cluster_config *cluster; /* NULL: the defaults. */
    const char *data_dir;
    const char *name;               /* Of the node. */
    const char *address;            /* InternalIP. */
    const char *address6;           /* Of IPv6, for a cluster that has it; NULL or "": none. */
    const char *pod_cidr;           /* To ask for, as of node_doc.h; NULL: the cluster gives one. */
    int port;                       /* Of the server for logs and commands; 0: none. */
    const char *drivers_dir;        /* Where CSI drivers register; NULL: none does. */
    const char *device_plugins_dir; /* With `drivers_dir`; NULL: the node has no devices. */
    const char *resolv_conf;        /* Path of the node's own; NULL: NODE_RESOLVER_FILE. */
    /* Give the node the address of the cluster's DNS; NULL: the node serves no names. */
    enum err (*on_address_needed)(const char *address, struct error *error);
    struct dns_launcher *dns_launcher;      /* Required with on_address_needed. */
    struct child_launcher *probe_launcher;  /* NULL: network probes cannot be run. */
    struct child_launcher *health_launcher; /* NULL: there are no health ports. */
    uint16_t dns_tcp_port; /* Where the network redirects TCP port 53; 0: it does not. */
    /* Whether another node has led a client to that pod lately; NULL: nobody knows. */
    bool (*is_asked)(struct bytes address);
    listening_ports_list_fn list_sockets; /* NULL: the host's ports are not reported. */
    const struct host_facts *host;
    const struct kubelet_flags *flags; /* NULL: none. */
    const char *unsafe_sysctls;        /* As of pod_admission. */
    host_load_fn on_load_read;         /* NULL: nothing is ever short. */
    void *load_data;
    void (*on_registered)(void *data); /* The API knows the node; NULL: nobody wants to know. */
    /* A container has ended; NULL: nobody wants to know. */
    void (*on_exited)(void *data, const char *container_id);
    /* The Node has another podCIDR, so the agent must be created again. May be NULL. */
    void (*on_outdated)(void *data);
    const uint64_t *incarnation; /* As of node_options. */
    void *data;
};

/* Begin at once. ERR_NO_MEMORY. */
MUST_USE enum err agent_create(const struct agent_options *options, struct agent **out_agent);

/* Leaves NULL; accepts NULL inside. Not from inside a callback of the client. */
void agent_destroy(struct agent **agent);

enum agent_shutdown_kind {
    AGENT_SHUTDOWN_NORMAL,
    AGENT_SHUTDOWN_SHORT,  /* Within NODE_SHUTDOWN_SHORT_MS. */
    AGENT_SHUTDOWN_CLUSTER /* The same, but all nodes stop together, so no pod is replaced. */
};

/* Mark the node as not ready and stop its pods (node_shutdown.h); no pod starts afterwards. At most
 * once. ERR_UNAVAILABLE: the agent has not taken over the pods yet; ERR_NO_MEMORY. */
MUST_USE enum err agent_shut_down(
    struct agent *agent, enum agent_shutdown_kind kind, void (*on_done)(void *data), void *data);

/* Record a Warning event about the node. */
void agent_warn(const struct agent *agent, const char *reason, const char *message);

/* As cluster_dns_configure(). */
bool agent_configure_dns(struct agent *agent, const struct doc *config_map);

/* The cluster's Services and EndpointSlices; lives as long as the agent. */
struct service_feed *agent_feed(struct agent *agent);

/* True until the agent has listed its pods and adopted their containers. Accepts NULL. */
bool agent_is_starting(const struct agent *agent);

/* The pod of that namespace and name that is run here; NULL: none. */
const struct pod_worker *agent_find(
    const struct agent *agent, struct bytes namespace, struct bytes name);

/* Call `on_found` for each container that runs, with the path of its output. */
void agent_outputs(const struct agent *agent,
    void (*on_found)(void *data, const char *container_id, const char *path), void *data);

/* Append what was measured (stats_export.h). ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err agent_expose(
    struct agent *agent, enum stats_export_form form, struct buffer *out);

/* Append the JSON of the kubelet's /pods, and of its /configz. ERR_TOO_BIG, ERR_NO_MEMORY;
 * ERR_UNAVAILABLE for the pods of an agent that is starting. */
MUST_USE enum err agent_write_pods(const struct agent *agent, struct buffer *out);
MUST_USE enum err agent_write_config(const struct agent *agent, struct buffer *out);

/* How many pods are being looked after. */
uint32_t agent_pods_count(const struct agent *agent);

#endif
