/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Questions about the past, answered beside the server's other work.
 *
 * Owner    create/destroy; ended before the store is closed.
 * Thread   loop thread; jobs run on workers of the store.
 * Limit    RECALL_JOBS_MAX at a time; the next gets ERR_TOO_MANY.
 * Promise  each accepted job is answered exactly once, and never before the call that accepted it
 *          has returned. It sees every entry that this server had applied by then.
 */
#ifndef SERVER_RECALL_HOST_H
#define SERVER_RECALL_HOST_H

#include "log/store.h"
#include "record/recall.h"
#include "server/past_views.h"
#include "server/state_machine.h"

#define RECALL_JOBS_MAX 64

struct recall_host;

/* Embedded by who asks; owns its bytes until it is answered. */
struct recall_job {
    enum err (*run)(struct recall_job *job, const struct recall_log *log); /* On a worker. */
    void (*on_done)(struct recall_job *job, enum err result); /* With what run() gave. */
    struct recall_host *host;                                 /* Private. */
    struct recall_log log;                                    /* Private. */
    struct effects effects;                                   /* Private. */
    struct run **tail;                                        /* Private. */
    struct store_job job;                                     /* Private. */
};

/* ERR_NO_MEMORY. */
MUST_USE enum err recall_host_create(struct store *store, struct recall_host **out_host);

/* Note from now on which entries change objects: who asks need not play the log to find out.
 * `machine` outlives the host. */
void recall_host_follow(struct recall_host *host, struct state_machine *machine);

/* The same of entries before those; false: that is no news. */
bool recall_host_learn(struct recall_host *host, const struct effects *earlier);

/* ERR_TOO_MANY, ERR_NO_MEMORY, ERR_SHUTDOWN: on_done never runs. */
MUST_USE enum err recall_host_submit(struct recall_host *host, struct recall_job *job);

/* The states that were recalled last. Who has a copy keeps what was made from it only while
 * recall_host_purges() is as before. */
struct past_views *recall_host_views(struct recall_host *host);

/* A purge was applied: what was recalled before may have the data. How many were. */
void recall_host_forget(struct recall_host *host);
uint64_t recall_host_purges(const struct recall_host *host);

/* Nobody waits for answers any more: jobs end soon, with ERR_SHUTDOWN, and no more are taken. */
void recall_host_stop(struct recall_host *host);

/* After the store was closed. Leaves NULL; accepts NULL inside. */
void recall_host_destroy(struct recall_host **host);

#endif
