/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The profile's mutating webhook on a simulated machine, and the clients through which each
 * server's controllers call it. A real server makes those calls on an API thread. Here they run on
 * the server's own machine, so that they end when it crashes.
 *
 * Owner    kube_sim: create/destroy.
 * Thread   one.
 */
#ifndef SIM_CLUSTER_PROFILE_PROFILE_WEBHOOK_H
#define SIM_CLUSTER_PROFILE_PROFILE_WEBHOOK_H

#include "sim/cluster/cluster_queries.h"

#define PROFILE_WEBHOOK_URL "https://webhook:8443/annotate"

struct profile_webhook *profile_webhook_create(struct env_sim *sim);

/* Leaves NULL; accepts NULL inside. Pending calls are canceled. */
void profile_webhook_destroy(struct profile_webhook **webhook);

/* Make the calls of `job` for the controllers of `server`. After an error, its on_done is not
 * called. */
MUST_USE enum err profile_webhook_call(
    struct profile_webhook *webhook, struct sim_server *server, struct front_webhook_job *job);

/* Cancel the pending calls of a server that stops. */
void profile_webhook_disconnect(struct profile_webhook *webhook, const struct sim_server *server);

/* Check that every pod that an entry creates has the webhook's annotation. */
void profile_webhook_check(struct cluster_queries *look, const struct change_list *changes);

#endif
