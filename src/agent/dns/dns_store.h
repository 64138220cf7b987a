/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Saves the cluster's DNS records in a file, for an agent that starts while no API server is
 * reachable.
 *
 *   record added or removed ──▶ DNS_STORE_DELAY_MS ──▶ appended to the file
 *                                                      rewritten once most of it is outdated
 *
 * The file is only a cache. If it is missing, damaged or in another format, all records are fetched
 * from the cluster again. docs/internals/formats/names.md describes the format.
 *
 * Owner    create/destroy; the table belongs to the caller and outlives the store.
 * Thread   loop thread; the file is written on a worker.
 * Limit    DNS_STORE_SIZE_MAX bytes; further records are not saved.
 */
#ifndef AGENT_DNS_DNS_STORE_H
#define AGENT_DNS_DNS_STORE_H

#include "agent/dns/dns_table.h"
#include "base/buffer.h"
#include "base/env.h"

#define DNS_STORE_FILE "names" /* In the data directory. */
#define DNS_STORE_DELAY_MS 10
#define DNS_STORE_SIZE_MAX ((size_t)1 << 30)

struct dns_store;

/*
 * Load the records from `path` into the table, and save all changes from now on. Blocks while
 * reading. ERR_NO_MEMORY, ERR_TOO_MANY.
 */
MUST_USE enum err dns_store_create(
    struct env *env, const char *path, struct dns_table *table, struct dns_store **out_store);

/* Wait for pending writes, free the store and set the pointer to NULL. It may already be NULL. */
void dns_store_destroy(struct dns_store **store);

/* Decode a file into an empty zone, up to the first corrupt block. Returns the number of valid
 * bytes. */
size_t dns_store_decode(struct bytes file, struct dns_zone *zone);

/* Append one change to the content of a block. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err dns_store_encode(
    struct buffer *buffer, const struct dns_record *record, bool is_there);

/* Apply the content of a block. Returns false at a change that is malformed or cannot be applied.
 */
bool dns_store_apply(struct bytes block, struct dns_zone *zone);

#endif
