/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Node and Lease objects of this machine, as the API has them.
 *
 * Owner    the tree's arena.
 * Thread   any: pure functions.
 */
#ifndef AGENT_NODE_DOC_H
#define AGENT_NODE_DOC_H

#include "agent/config/kubelet_flags.h"
#include "agent/eviction/pressure.h"
#include "base/kubernetes_version.h"
#include "schema/tree.h"

#define NODE_DOC_LEASE_S 40
/* Of the kubelet that it stands for. */
#define NODE_DOC_VERSION "v" KUBERNETES_VERSION ".0-reckon" RECKON_VERSION
#define NODE_DOC_NAMESPACE "kube-node-lease"
/* The annotation that lists the confinement steps which the agent's children had to skip. */
#define NODE_DOC_SKIPPED "reckon.dev/skipped-confinement"

struct node_doc_facts {
    const char *name;
    const char *address;  /* InternalIP. */
    const char *address6; /* Another one; NULL or "": none. */
    int port;             /* Of the agent's own server; 0: none. */
    const char
        *pod_cidr; /* One, or one of each family with a comma between; NULL: the cluster's. */
    const struct host_facts *host;
    const struct kubelet_flags *flags; /* NULL: none. */
    const struct pressure *pressure;
    const struct doc *devices; /* As device_plugins_counts(); NULL: none. */
    bool is_ready;
    const char *unready_text; /* Why not. */
    bool releases_pods;       /* It shuts down, and its pods may be replaced on other nodes. */
    const char *isolation;    /* Why its pods reach no other node's; NULL or "": they do. */
    uint64_t wall_ms;
};

/* A new Node, without status. */
struct doc node_doc_node(struct tree *tree, const struct node_doc_facts *facts);

struct node_doc_children {
    unsigned skipped;   /* The bits of enum confinement_step. */
    const char *failed; /* From child_health_write(). */
};

/* The metadata that the agent also sets on a Node that it did not create. With NULL, the
 * annotations about its children stay as they are. */
struct doc node_doc_metadata(struct tree *tree, const struct node_doc_facts *facts,
    const struct node_doc_children *children);

/* The status, as a strategic merge patch for `node`, which is the Node in the API or NULL. It has
 * `addresses` only if they must change, and then replaces the list. */
struct doc node_doc_status(
    struct tree *tree, const struct node_doc_facts *facts, const struct doc *node);

/* Whether two statuses differ in more than heartbeats. */
bool node_doc_differs(const struct doc *status, const struct doc *before);

/* The Lease; `node_uid` makes the Node its owner. */
struct doc node_doc_lease(
    struct tree *tree, const struct node_doc_facts *facts, struct bytes node_uid);

/* What renews it. */
struct doc node_doc_renewal(struct tree *tree, const struct node_doc_facts *facts);

#endif
