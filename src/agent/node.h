/* SPDX-License-Identifier: Apache-2.0 */
/*
 * This machine as a Node of the cluster: registered, with a Lease that is renewed and a status that
 * is kept true.
 *
 * A deleted Node is not created again, because it would lack its cordon and taints. The exception
 * is a Node that was lost in a disaster recovery.
 *
 * The Lease is renewed every NODE_RENEW_MS; the status is written when it changes, and every
 * NODE_STATUS_MS without that.
 *
 * Owner    create/destroy, before the client.
 * Thread   loop thread.
 */
#ifndef AGENT_NODE_H
#define AGENT_NODE_H

#include "agent/config/kubelet_flags.h"
#include "agent/event_recorder.h"
#include "agent/eviction/pressure.h"
#include "api/client/api_client.h"
#include "schema/tree.h"

#define NODE_RENEW_MS 10000
#define NODE_STATUS_MS 300000

struct node;

/* Texts and `host` outlive the node. */
struct node_options {
    struct env *env;
    struct api_client *client;
    const char *name;
    const char *address;
    const char *address6; /* Told where the Node has a podCIDR of IPv6; NULL or "": none. */
    const char *pod_cidr; /* To ask for; NULL: the cluster gives one. */
    int port;
    const struct host_facts *host;
    const struct kubelet_flags *flags; /* NULL: none. */
    struct event_recorder *recorder;   /* Needed with `flags`. */
    const uint64_t *incarnation;       /* The cluster's newest; NULL: it never changes. */
    const struct pressure *pressure;   /* As it is now. */
    const struct doc *devices;         /* The same, as of node_doc.h. */
    /* Have its status say which volumes are in use; whether the API does not know it. NULL: none
     * are. */
    bool (*on_volumes_told)(void *volumes_data, struct tree *tree, struct doc *out_status);
    void *volumes_data;
    /* The API has refused the certificate, because another machine has joined under the name. The
     * node is then displaced for good. May be NULL. */
    void (*on_replaced)(void *replaced_data);
    void *replaced_data;
    const char *data_dir;              /* May be NULL. */
    void (*on_registered)(void *data); /* The API knows the node; NULL: nobody wants to know. */
    void *data;
};

MUST_USE enum err node_create(const struct node_options *options, struct node **out_node);

/* Leaves NULL; accepts NULL inside. */
void node_destroy(struct node **node);

/* Whether pods can be run; `text` says why not. Copied. Until the first call a Node that the API
 * knows stays as ready as it was. */
void node_set_ready(struct node *node, bool is_ready, const char *text);

/* Make the node not ready for good. With `releases_pods`, the cluster may replace its pods. */
void node_set_shutting_down(struct node *node, bool releases_pods);

/* Whether another machine has the Node. The agent then writes neither the status nor the Lease. */
bool node_is_displaced(const struct node *node);

/* Whether a change of the status is being sent, or is about to be. */
bool node_is_reporting(const struct node *node);

/* Why the container runtime is down, which makes the node not ready; "": it works. Copied. */
void node_set_runtime_fault(struct node *node, const char *text);

/* Why this node's pods reach no other node's; "": they do. Copied. */
void node_set_isolated(struct node *node, const char *text);

/* Publish the steps of enum confinement_step that children have skipped, and the text of
 * child_health_write(). Until the first call, the Node keeps the values of an earlier agent. */
void node_set_children(struct node *node, unsigned skipped_steps, const char *failed);

/* The pressure has changed: tell it at once. */
void node_hurry(struct node *node);

/* The Node as the API has it now; NULL: it has none. Returns whether it is this machine's. */
bool node_look(struct node *node, const struct doc *doc);

#endif
