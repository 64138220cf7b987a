/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A list of desired nftables objects, as text for nft(8).
 *
 * Kind          Example key                      Value
 * RULE_CHAIN    "pick-3"                         its rules, one per line
 * RULE_SET      "peers-ab12"                     its declaration
 * RULE_ELEMENT  "services 10.96.0.1 . 6 . 443"   the mapped value, or ""
 *
 * The value of a base chain begins with a line like "type filter hook forward priority 0;".
 * Chains and sets are immutable: different contents get a different name. Rules must contain only
 * text that the agent generated, never text from a user.
 *
 * Owner    the arena.
 * Thread   any: pure functions.
 * Limit    RULE_TEXT_MAX bytes of a key or value; RULE_LIST_MAX rules.
 */
#ifndef AGENT_NETWORK_RULE_LIST_H
#define AGENT_NETWORK_RULE_LIST_H

#include "base/arena.h"

#define RULE_TEXT_MAX (256u << 10)
#define RULE_LIST_MAX (1u << 20)

enum rule_kind { RULE_SET, RULE_CHAIN, RULE_ELEMENT };

struct rule {
    enum rule_kind kind;
    struct bytes key;
    struct bytes value;
};

struct rule_list {
    struct arena *arena;
    struct rule *items;
    uint32_t count, capacity;
    struct bytes namespace; /* The namespace whose budget is charged; may be empty. */
    enum err err;           /* The first error. Later additions are ignored. */
};

void rule_list_init(struct rule_list *list, struct arena *arena);

/* Add a rule without copying the strings. An empty key, or an empty value of a chain or set, counts
 * as a failed allocation. */
void rule_list_add(
    struct rule_list *list, enum rule_kind kind, struct bytes key, struct bytes value);

#endif
