/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watches NetworkPolicies and passes them to policies.h. Pods and namespaces are watched only once
 * a policy exists.
 *
 * Owner    create/destroy, before the client and the tables.
 * Thread   loop thread.
 */
#ifndef AGENT_NETWORK_POLICY_SOURCE_H
#define AGENT_NETWORK_POLICY_SOURCE_H

#include "agent/network/table_sync.h"
#include "agent/network/warning_sink.h"
#include "api/client/api_client.h"

struct policy_source;

/* Starts watching immediately. The node's name must outlive the source. Fails with
 * ERR_NO_MEMORY. */
MUST_USE enum err policy_source_create(struct env *env, struct api_client *client,
    struct table_sync *const keepers[SERVICE_RULES_FAMILIES], const char *node,
    struct policy_source **out_source);

void policy_source_set_sink(struct policy_source *source, struct warning_sink sink);

/* Frees `*source` and sets it to NULL. It may already be NULL. */
void policy_source_destroy(struct policy_source **source);

#endif
