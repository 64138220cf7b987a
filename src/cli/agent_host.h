/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A node's agent with its real parts: certificates, client, container runtime, network, volumes.
 *
 *   JOINING ──▶ SERVING ──▶ STOPPED        a node that has its certificate begins with SERVING
 *
 * Owner    create/destroy; destroy only outside of its callbacks. What pods run goes on.
 * Thread   loop thread.
 * Promise  on_failed is called at most once, and never before agent_host_create() has returned.
 */
#ifndef CLI_AGENT_HOST_H
#define CLI_AGENT_HOST_H

#include "agent/agent.h"
#include "agent/config/kubelet_flags.h"
#include "agent/images/sources/image_sources_linux.h"
#include "base/env.h"

struct agent_host;

/* Texts must stay; NULL where a default is to be taken. */
struct agent_host_options {
    const char *dir;
    const char *token;   /* To join with, where the directory has no certificate. */
    const char *name;    /* Of the node. */
    const char *address; /* Its IP address. */
    uint16_t port;       /* Of its own server there; 0: NODE_SERVER_PORT. */
    const char *servers; /* "host:port,...": the APIs; NULL: those that the cluster told of. */
    const char *cgroup_parent;
    const char *cluster_cidr;
    const char *pod_cidr;
    const char *pod_network; /* "auto", "direct", "vxlan" or "cni". */
    const char *cni_conf_dir, *cni_bin_dirs;
    bool leaves_services, leaves_policies; /* As in agent_options. */
    const char *insecure_registries;       /* "host:port,..." */
    struct kubelet_flags kubelet;
    struct image_sources_options images;
    const char *image_archives; /* A directory. */
    const char *resolv_conf;    /* The node's own. */
    const char *unsafe_sysctls; /* As of pod_admission. */
    const char *log_links;      /* The same. */
    /* It cannot go on. */
    void (*on_failed)(void *data, const struct error *error);
    /* The cluster has other settings: destroy the host, and create another one. */
    void (*on_outdated)(void *data);
    /* The API knows the node; the agent's own server is at `address` ("host:port"). */
    void (*on_serving)(void *data, const char *name, const char *address);
    void *data;
};

/* Begin. The error names what is missing and what to do. */
MUST_USE enum err agent_host_create(struct env *env, const struct agent_host_options *options,
    struct agent_host **out_host, struct error *error);

/* Leaves NULL; accepts NULL inside. Blocks until what the parts have under way is done. */
void agent_host_destroy(struct agent_host **host);

/* As agent_shut_down(), at most once. `on_done` gets the options' data; it is called at once if the
 * agent has not started yet. */
void agent_host_shut_down(
    struct agent_host *host, enum agent_shutdown_kind kind, void (*on_done)(void *data));

#endif
