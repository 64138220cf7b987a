/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a table of the packet filter should hold, beside what the kernel has: the difference is one
 * transaction, however large the rest.
 *
 * Owners claim rules; many may claim the same. Where their values differ, that of the owner with
 * the lowest rank counts, so the result does not depend on who came first.
 *
 *   rule_table_learn() ──▶ known ─┐
 *                                 ├──▶ differences ──▶ rule_table_write() ──▶ nftables
 *   rule_table_claim() ──▶ wanted ┘
 *
 * Owner    init/deinit, the caller's storage. Texts are copied.
 * Thread   any, one at a time: pure.
 * Limit    RULE_TABLE_MAX rules, as many owners. Namespaces share RULE_TABLE_SHARED_MAX
 *          of them (namespace_budget.h); the rest is kept for isolating pods.
 * Promise  the time of a change grows with its owner's rules alone.
 */
#ifndef AGENT_NETWORK_RULE_TABLE_H
#define AGENT_NETWORK_RULE_TABLE_H

#include "agent/namespace_budget.h"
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
    struct list due; /* Entries that the kernel has otherwise, or not. */
    uint32_t due_count;
    uint8_t seed[SIPHASH_KEY_SIZE];
};

/* `seed` comes from env_random(). */
void rule_table_init(struct rule_table *table, const uint8_t seed[SIPHASH_KEY_SIZE]);

/* Accepts a zeroed table. */
void rule_table_deinit(struct rule_table *table);

/* From now on `owner` wants these rules and no others. ERR_NO_MEMORY, ERR_TOO_MANY, and the list's
 * own error: the table is as before. */
MUST_USE enum err rule_table_claim(
    struct rule_table *table, struct bytes owner, struct bytes rank, const struct rule_list *rules);

/* The kernel has nothing, as far as we know. */
void rule_table_unlearn(struct rule_table *table);

/* The kernel has this rule; of chains and sets the key is enough. ERR_NO_MEMORY, ERR_TOO_MANY. */
MUST_USE enum err rule_table_learn(struct rule_table *table, const struct rule *rule);

/* Append the commands that make the kernel's table `name`, such as "ip services", what is wanted;
 * nothing where it is. Of more than RULE_TABLE_BATCH elements that differ the others remain for the
 * next call
 * (`due_count`). ERR_TOO_BIG, ERR_NO_MEMORY. Afterwards the commands count as carried out: where
 * they were not, call rule_table_unlearn() and learn again. */
MUST_USE enum err rule_table_write(
    struct rule_table *table, const char *name, struct buffer *buffer);

#endif
