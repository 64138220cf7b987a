/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Wanted parts of a packet filter's table, as text that nft(8) reads.
 *
 *   RULE_CHAIN    key "pick-3"                          value: its rules, one a line
 *   RULE_SET      key "peers-ab12"                      value: its declaration
 *   RULE_ELEMENT  key "services 10.96.0.1 . 6 . 443"    value: what a map has for it, or ""
 *
 * A chain or set never changes: other contents make another name. Whoever adds rules writes numbers
 * and words of his own into them, never a text that a user wrote.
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
    struct bytes namespace; /* Whose budget in the table they use; empty: none. */
    enum err err;           /* The first failure; what is added after it is not there. */
};

void rule_list_init(struct rule_list *list, struct arena *arena);

/* Add one; both texts stay where they are. An empty one is a failure of whoever made it. */
void rule_list_add(
    struct rule_list *list, enum rule_kind kind, struct bytes key, struct bytes value);

#endif
