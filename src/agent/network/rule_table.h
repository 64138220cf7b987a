/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tracks the desired and the actual contents of an nftables table, so that a transaction contains
 * only their difference.
 *
 * Owners claim rules with rule_table_claim(), and several may claim the same key. If their values
 * differ, the owner with the lowest rank wins, so the result does not depend on the order of
 * claims. rule_table_learn() records what the kernel has, and rule_table_write() generates the
 * commands.
 *
 * Owner    init/deinit, the caller's storage. Strings are copied.
 * Thread   any, one at a time: pure.
 * Limit    RULE_TABLE_MAX rules, and as many owners. Namespaces share RULE_TABLE_SHARED_MAX of them
 *          (namespace_budget.h); the rest is reserved for isolating pods.
 * Promise  the cost of a change depends only on its owner's rules.
 */
#ifndef AGENT_NETWORK_RULE_TABLE_H
#define AGENT_NETWORK_RULE_TABLE_H

#include "agent/network/namespace_budget.h"
#include "agent/network/rule_list.h"
#include "base/buffer.h"
#include "base/list.h"
#include "base/map.h"

#define RULE_TABLE_MAX (1u << 23)
#define RULE_TABLE_SHARED_MAX (6u << 20)
#define RULE_TABLE_NAMESPACE_MAX (1u << 20)
#define RULE_TABLE_BATCH 16384 /* Elements of one transaction. */

struct rule_table {
    struct map entries; /* By kind and key. */
    struct map owners;
    struct namespace_budget budget;
    struct list due; /* Entries that differ from the kernel's. */
    uint32_t due_count;
    uint8_t seed[SIPHASH_KEY_SIZE];
};

/* `seed` comes from env_random(). */
void rule_table_init(struct rule_table *table, const uint8_t seed[SIPHASH_KEY_SIZE]);

/* Accepts a zeroed table. */
void rule_table_deinit(struct rule_table *table);

/* Replace all rules of `owner`. On ERR_NO_MEMORY, ERR_TOO_MANY or the list's own error, the table
 * is unchanged. */
MUST_USE enum err rule_table_claim(
    struct rule_table *table, struct bytes owner, struct bytes rank, const struct rule_list *rules);

/* Assume that the kernel's table is empty. */
void rule_table_unlearn(struct rule_table *table);

/* Record that the kernel has this rule. Chains and sets need only the key. Fails with ERR_NO_MEMORY
 * or ERR_TOO_MANY. */
MUST_USE enum err rule_table_learn(struct rule_table *table, const struct rule *rule);

/* Append the commands that bring the kernel's table `name`, such as "ip services", up to date.
 * Elements beyond RULE_TABLE_BATCH remain for the next call (see `due_count`). Fails with
 * ERR_TOO_BIG or ERR_NO_MEMORY. The commands are assumed to succeed; if they do not, call
 * rule_table_unlearn() and read the kernel's table again.
 *
 * New chains and sets go into `definitions`, which must run first. It may be `buffer`. */
MUST_USE enum err rule_table_write(
    struct rule_table *table, const char *name, struct buffer *definitions, struct buffer *buffer);

#endif
