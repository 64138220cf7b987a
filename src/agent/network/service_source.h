/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Connects the Service feed and the NetworkPolicy watch to the nftables tables that they share.
 *
 * The tables are not changed until all objects have been listed, so an earlier agent's rules keep
 * working until then.
 *
 * Owner    create/destroy, after the packet filter and before feed and client.
 * Thread   loop thread.
 */
#ifndef AGENT_NETWORK_SERVICE_SOURCE_H
#define AGENT_NETWORK_SERVICE_SOURCE_H

#include "agent/event_recorder.h"
#include "agent/network/isolation/pod_isolation.h"
#include "agent/network/packet_filter.h"
#include "agent/network/service_feed.h"
#include "schema/config/cluster_config.h"

struct health_relay;
struct metric_text;
struct service_source;

/* The strings, `feed` and `filter` must outlive the source. */
struct service_source_options {
    struct env *env;
    struct service_feed *feed;
    struct api_client *client;
    struct packet_filter *filter;
    const char *node;                /* The node's name. */
    const char *bridge;              /* The name of the pod bridge. */
    struct event_recorder *recorder; /* Outlives the source; NULL: no Events. */
    struct health_relay *health;     /* NULL: no health ports. */
    uint16_t port;                   /* The agent's listening port. */
    /* Another program implements Services or NetworkPolicies, respectively. */
    bool leaves_services, leaves_policies;
    const struct cluster_config *cluster; /* NULL: the defaults. */
    bool is_guarded; /* Block new pod connections while the table is missing. */
    void (*on_pod_isolated)(void *data, struct bytes pod_uid); /* Its containers may start. */
    void *data;
};

/* Starts immediately. Fails with ERR_NO_MEMORY. */
MUST_USE enum err service_source_create(
    const struct service_source_options *options, struct service_source **out_source);

/* Frees `*source` and sets it to NULL. It may already be NULL. */
void service_source_destroy(struct service_source **source);

/* NULL if `source` is NULL or does not enforce policies. The caller must pass the node's pods and
 * sandboxes to the result, and call pod_isolation_begin(). */
struct pod_isolation *service_source_isolation(const struct service_source *source);

/* Whether a Service leads to a ready pod of this node at that address. */
bool service_source_serves(const struct service_source *source, struct bytes address);

/* Call when the NodeRoutes change, to update the addresses that Services may not claim. The source
 * keeps a pointer to `routes`. */
void service_source_set_routes(struct service_source *source, const struct reflector *routes);

/* Call table_sync_repair() for both tables. */
void service_source_repair(struct service_source *source, bool is_certain);

/* Update the zone for topology hints. Call when this node's Node object changes. */
void service_source_look(struct service_source *source, const struct doc *node);

/* Write the metrics of sync_metrics.h. */
void service_source_expose(const struct service_source *source, struct metric_text *text);

#endif
