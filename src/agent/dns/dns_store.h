/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cluster's names in a file, for an agent that starts while no server of the API is reachable.
 *
 *   record comes or goes ──▶ DNS_STORE_DELAY_MS ──▶ appended to the file
 *                                                    written anew once most of it is outdated
 *
 * The file is a copy: where it is missing, damaged or of another format the cluster tells all
 * again. docs/internals/formats/names.md has its bytes.
 *
 * Owner    create/destroy; the table stays the caller's, and outlives it.
 * Thread   loop thread; the file is written on a worker.
 * Limit    DNS_STORE_SIZE_MAX bytes; what is beyond it is not kept.
 */
#ifndef AGENT_DNS_DNS_STORE_H
#define AGENT_DNS_DNS_STORE_H

#include "agent/dns/dns_table.h"
#include "base/buffer.h"
#include "base/env.h"

#define DNS_STORE_DELAY_MS 10
#define DNS_STORE_SIZE_MAX ((size_t)1 << 30)

struct dns_store;

/* Restore what `path` has into the table, and write down what changes from now on. Blocks while
 * reading. ERR_NO_MEMORY, ERR_TOO_MANY. */
MUST_USE enum err dns_store_create(
    struct env *env, const char *path, struct dns_table *table, struct dns_store **out_store);

/* Waits until all is written. Leaves NULL; accepts NULL inside. */
void dns_store_destroy(struct dns_store **store);

/* Read a file's bytes into an empty zone, up to the first damage; returns how many were good. */
size_t dns_store_decode(struct bytes file, struct dns_zone *zone);

#endif
