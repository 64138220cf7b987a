/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps one of the kernel's tables `reckon-services` equal to what its owners want. Where nothing
 * is wanted of IPv6 there is no such table, unless there was one.
 *
 *   LOOKING ──▶ KNOWN ──▶ WRITING ──▶ KNOWN      looks again after any failure, with pauses
 *
 * What an earlier agent left is read, and only what differs is changed. While one transaction is
 * under way further changes gather for the next. Every TABLE_KEEPER_CHECK_MS it is looked whether
 * the table is still there, in case a notification (table_keeper_repair()) was missed.
 *
 * Owner    create/destroy, after the packet filter: what it has not answered by then it never will.
 *          The kernel's rules stay.
 * Thread   loop thread.
 * Limit    those of rule_table.h.
 */
#ifndef AGENT_NETWORK_TABLE_KEEPER_H
#define AGENT_NETWORK_TABLE_KEEPER_H

#include "agent/network/packet_filter.h"
#include "agent/network/service_rules.h"
#include "base/env.h"

#define TABLE_KEEPER_CHECK_MS 30000

struct table_keeper;

/* Texts and `filter` outlive the keeper. */
struct table_keeper_options {
    struct env *env;
    struct packet_filter *filter;
    struct service_rules_table table; /* Which one. */
    int parts;                        /* How many have to begin before the kernel follows. */
    bool is_guarded;                  /* Pods get no new connections while the table is missing. */
};

/* ERR_NO_MEMORY. */
MUST_USE enum err table_keeper_create(
    const struct table_keeper_options *options, struct table_keeper **out_keeper);

/* Leaves NULL; accepts NULL inside. */
void table_keeper_destroy(struct table_keeper **keeper);

/* As rule_table_claim(); a failure is traced, and the owner's rules stay as they were. */
enum err table_keeper_claim(struct table_keeper *keeper, struct bytes owner, struct bytes rank,
    const struct rule_list *rules);

/* For plans that were just claimed: where Services lead by UDP now (udp_end.h). Once the kernel has
 * them, flows that lead elsewhere are forgotten. */
struct buffer *table_keeper_udp_ends(struct table_keeper *keeper);

/* All owners of one part have claimed. Once every part has begun the kernel follows. */
void table_keeper_begin(struct table_keeper *keeper);

/* Another program has changed the table: write it anew. If that is not certain, only compare it,
 * unless the keeper has been idle. */
void table_keeper_repair(struct table_keeper *keeper, bool is_certain);

/* Whether the kernel has all that is wanted. */
bool table_keeper_is_settled(const struct table_keeper *keeper);

#endif
