/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Follows NetworkPolicies, pods and namespaces, and tells the table's keeper who may reach whom.
 *
 * Only policies that select a pod of this node are programmed. Each namespace is planned by itself
 * and has limits of its own, so its policies cannot affect another namespace. Pods on their node's
 * network are nobody's peer and never isolated.
 *
 * Owner    create/destroy; documents stay the caller's.
 * Thread   loop thread.
 * Limit    the POLICIES_ limits below, per namespace. Older policies come first.
 * Promise  a policy beyond a limit isolates its pods, allows nothing, and is reported.
 */
#ifndef AGENT_NETWORK_POLICIES_H
#define AGENT_NETWORK_POLICIES_H

#include "agent/network/table_keeper.h"
#include "agent/network/warning_sink.h"
#include "base/doc.h"

#define POLICIES_SETS_MAX 1000       /* Sets of peers; as many lists of ranges in chains. */
#define POLICIES_TERMS_MAX 10000     /* As of struct policy_cost. */
#define POLICIES_TEXT_MAX (2u << 20) /* Bytes of all different chains; RULE_TEXT_MAX of each. */

struct policies;

/* `node` is its name; it and the keepers, as of balancer.h, outlive the policies. ERR_NO_MEMORY. */
MUST_USE enum err policies_create(struct env *env,
    struct table_keeper *const keepers[SERVICE_RULES_FAMILIES], const char *node,
    struct policies **out_policies);

void policies_set_sink(struct policies *policies, struct warning_sink sink);

/* Leaves NULL; accepts NULL inside. */
void policies_destroy(struct policies **policies);

/* The object of that key is now this; NULL: gone. `now` lives until the next call for the key. */
void policies_take_policy(struct policies *policies, struct bytes key, const struct doc *now);
void policies_take_pod(struct policies *policies, struct bytes key, const struct doc *now);
void policies_take_namespace(struct policies *policies, struct bytes key, const struct doc *now);

/* All that there are have been told. */
void policies_begin(struct policies *policies);

#endif
