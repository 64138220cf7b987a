/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fetches entries for a repair from the continuous backup, when no server has them.
 *
 * The backup keeps the bodies that were purged after it got them. The fetcher reads the purges in
 * the server's own log, and removes these bodies before it hands the entries over.
 *
 * Owner    create/close/destroy; closed before the replica, destroyed after the store.
 * Thread   loop thread; downloads run on a worker of its own.
 * Limit    one request at a time. During a repair, it holds the backup's listing, one log segment
 *          and the indexes of all purged entries.
 */
#ifndef SERVER_REPAIR_BACKUP_FETCHER_H
#define SERVER_REPAIR_BACKUP_FETCHER_H

#include "server/backup/backup_shipper.h"

struct backup_fetcher;

MUST_USE enum err backup_fetcher_create(const struct backup_shipper_options *options,
    struct backup_fetcher **out_fetcher, struct error *error);

/* As replica_callbacks.request_history. Returns false for a NULL or closed fetcher. */
bool backup_fetcher_request(struct backup_fetcher *fetcher, uint64_t first, uint64_t last);

/* Answer no more requests. Accepts NULL. */
void backup_fetcher_close(struct backup_fetcher *fetcher);

/* Frees `*fetcher` and sets it to NULL. It may already be NULL. */
void backup_fetcher_destroy(struct backup_fetcher **fetcher);

#endif
