/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shares a table of a node, such as its DNS records, among namespaces, so that no namespace can
 * fill it for the others.
 *
 * A namespace may use `each_max` entries. The last quarter of `total_max` is kept for namespaces
 * that use less than 1/64 of `each_max`.
 *
 * Owner    init/deinit, the caller's storage; names are copied.
 * Thread   any, one at a time.
 */
#ifndef AGENT_NETWORK_NAMESPACE_BUDGET_H
#define AGENT_NETWORK_NAMESPACE_BUDGET_H

#include "base/map.h"

struct namespace_budget {
    struct map used; /* By name. */
    uint32_t total;  /* Entries used by all namespaces. */
    uint32_t each_max, total_max;
};

void namespace_budget_init(struct namespace_budget *budget, const uint8_t seed[SIPHASH_KEY_SIZE],
    uint32_t each_max, uint32_t total_max);

/* Accepts a zeroed budget. */
void namespace_budget_deinit(struct namespace_budget *budget);

/* How many more entries the namespace may use. */
uint32_t namespace_budget_room(const struct namespace_budget *budget, struct bytes name);

/* Record that one object's usage in the namespace changed from `before` to `now` entries. */
void namespace_budget_change(
    struct namespace_budget *budget, struct bytes name, uint32_t before, uint32_t now);

#endif
