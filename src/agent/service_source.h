/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The node's load balancer: Services and EndpointSlices from the feed to the packet filter; beside
 * them NetworkPolicies from the API, in the same table.
 *
 * Nothing is touched before all are known, so what an earlier agent left works until then.
 *
 * Owner    create/destroy, after the packet filter and before feed and client.
 * Thread   loop thread.
 */
#ifndef AGENT_SERVICE_SOURCE_H
#define AGENT_SERVICE_SOURCE_H

#include "agent/event_recorder.h"
#include "agent/network/packet_filter.h"
#include "agent/service_feed.h"
#include "schema/config/cluster_config.h"

struct service_source;

/* Texts, `feed` and `filter` outlive the source. */
struct service_source_options {
    struct env *env;
    struct service_feed *feed;
    struct api_client *client;
    struct packet_filter *filter;
    const char *node;                      /* Its name. */
    const char *bridge;                    /* The pods'. */
    struct event_recorder *recorder;       /* Outlives the source; NULL: no Events. */
    uint16_t port;                         /* Where the agent serves. */
    bool leaves_services, leaves_policies; /* They get no rules. */
    const struct cluster_config *cluster;  /* NULL: the defaults. */
    bool is_guarded;                       /* As in table_keeper_options. */
};

/* Begin at once. ERR_NO_MEMORY. */
MUST_USE enum err service_source_create(
    const struct service_source_options *options, struct service_source **out_source);

/* Leaves NULL; accepts NULL inside. */
void service_source_destroy(struct service_source **source);

/* Whether a Service leads to a ready pod of this node at that address. */
bool service_source_serves(const struct service_source *source, struct bytes address);

/* The NodeRoutes have changed. The reflector is not used after the source is destroyed. */
void service_source_set_routes(struct service_source *source, const struct reflector *routes);

/* As table_keeper_repair(). */
void service_source_repair(struct service_source *source, bool is_certain);

/* Our Node has changed. */
void service_source_look(struct service_source *source, const struct doc *node);

#endif
