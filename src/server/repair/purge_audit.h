/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds bodies that the log says are purged but that the archive still has, and gives them to the
 * purger. They remain if the file `purges` was lost, or if a repair took entries from a server that
 * had not applied the purge. It runs at the start and on request.
 *
 * Owner    the caller's storage; closed before the store, and kept until that is closed.
 * Thread   loop thread.
 */
#ifndef SERVER_REPAIR_PURGE_AUDIT_H
#define SERVER_REPAIR_PURGE_AUDIT_H

#include "server/history/past_host.h"
#include "server/purger.h"

struct purge_audit {
    struct past_host *past_read;
    struct purger *purger;
    struct env_timer *timer; /* NULL unless it is open. */
    struct past_job job;
    struct purge found;
    bool is_busy;
};

/* ERR_NO_MEMORY. */
MUST_USE enum err purge_audit_open(
    struct purge_audit *audit, struct env *env, struct past_host *past_read, struct purger *purger);

/* Search again. This and purge_audit_close() accept a zeroed or closed struct. */
void purge_audit_request(struct purge_audit *audit);
void purge_audit_close(struct purge_audit *audit);

/* Find up to PURGE_MAX such bodies, on any thread. Errors as past_log_read(). */
MUST_USE enum err purge_audit_find(const struct past_log *log, struct purge *found);

#endif
