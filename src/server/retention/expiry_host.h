/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Creates what retention needs to cut a quiet log: a historical snapshot at the last
 * expired entry, and a later Raft snapshot (log/retention/expiry.h). It also tracks how far back
 * the history reaches. Every server does this by itself, and writes nothing to the log.
 *
 * Owner    the caller's storage; closed before the store, deinit after it.
 * Thread   loop thread; the work runs on the store's workers.
 */
#ifndef SERVER_RETENTION_EXPIRY_HOST_H
#define SERVER_RETENTION_EXPIRY_HOST_H

#include "history/coverage/coverage_start.h"
#include "log/retention/expiry.h"
#include "log/status_pack.h"
#include "server/history/snapshot_writer_host.h"
#include "server/retention/space_eraser.h"

struct expiry_host {
    /* Set by the caller. */
    struct env *env;
    struct store *store;
    struct replica *replica;
    struct past_host *past_read;
    struct snapshot_writer_host *snapshot_writer;

    struct env_timer *timer; /* NULL unless it is open. */
    struct space_eraser eraser;
    struct status_history status;
    uint64_t attempted; /* The entry for which a snapshot was last built. */
    uint64_t retry_ms;  /* None is built before this time. */
    uint64_t waits;     /* Ticks since the snapshots were last known to have no purged data. */
    /* The job's input and output. */
    struct past_job job;
    struct store_archiver_bounds bounds;
    uint64_t purges;
    bool may_build;
    struct coverage_start start;
    struct archive_stat archive;
    struct expiry_point point;
    struct snapshot_writer_draft draft;
    enum err draft_result;
};

/* ERR_NO_MEMORY. */
MUST_USE enum err expiry_host_open(struct expiry_host *host);

/* Start no more work. This and deinit accept a zeroed struct. */
void expiry_host_close(struct expiry_host *host);
void expiry_host_deinit(struct expiry_host *host);

#endif
