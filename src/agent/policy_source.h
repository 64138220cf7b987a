/* SPDX-License-Identifier: Apache-2.0 */
/*
 * NetworkPolicies from the API to the packet filter; pods and namespaces only once there is a
 * policy.
 *
 * Owner    create/destroy, before the client and the keepers.
 * Thread   loop thread.
 */
#ifndef AGENT_POLICY_SOURCE_H
#define AGENT_POLICY_SOURCE_H

#include "agent/network/table_keeper.h"
#include "agent/network/warning_sink.h"
#include "api/client/api_client.h"

struct policy_source;

/* Begin at once; `node` is the node's name and outlives the source. ERR_NO_MEMORY. */
MUST_USE enum err policy_source_create(struct env *env, struct api_client *client,
    struct table_keeper *const keepers[SERVICE_RULES_FAMILIES], const char *node,
    struct policy_source **out_source);

void policy_source_set_sink(struct policy_source *source, struct warning_sink sink);

/* Leaves NULL; accepts NULL inside. */
void policy_source_destroy(struct policy_source **source);

#endif
