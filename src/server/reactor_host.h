/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The reactors of a server: a crew joined to the replica and the state. It works while this server
 * leads, from the moment its state is confirmed to be the newest.
 *
 * The crew thinks on a worker, one turn a job, from a view: the loop thread has the log to serve,
 * however many objects there are. The worker shares the reconciles of a turn with a thread pool.
 *
 *   loop thread   changes, answers ──▶ mail ─┐ view                     ┌──▶ replica_propose()
 *   worker                                   └──▶ crew_turn() ──▶ decided
 *
 * Owner    create/destroy; machine outlives it, the replica goes before it.
 * Thread   loop thread.
 */
#ifndef SERVER_REACTOR_HOST_H
#define SERVER_REACTOR_HOST_H

#include "controllers/retry/crew_retry.h"
#include "log/replica.h"
#include "server/authority.h"
#include "server/scheduler_metrics.h"
#include "server/state_machine.h"

struct front_webhook_job;
struct reactor_host;

struct reactor_host_options {
    struct env *env;
    struct replica *replica;
    struct state_machine *machine;
    const struct authority *authority; /* Outlives the host. */
    /* Starts webhook calls; after an error the job's on_done is not called. NULL: they fail. */
    enum err (*call_webhooks)(void *data, struct front_webhook_job *job);
    void *data;
    const char *dir;      /* The data directory, for its root keys; may be NULL. */
    const char *disabled; /* Controllers that do not run, separated by commas; may be NULL. */
    bool is_api_only;     /* Run only the controllers that kube-apiserver runs itself. */
};

/* ERR_NO_MEMORY. */
MUST_USE enum err reactor_host_create(
    const struct reactor_host_options *options, struct reactor_host **out_host);

/* The replica's role, term or leader may have changed. */
void reactor_host_follow(struct reactor_host *host);

/* How its scheduler does. */
const struct scheduler_metrics *reactor_host_figures(const struct reactor_host *host);

/* The controllers' conflicts and stalled keys. */
const struct crew_retry_report *reactor_host_retries(const struct reactor_host *host);

/* Decide nothing any more. */
void reactor_host_stop(struct reactor_host *host);

/* After the replica, which answered what was under way. Leaves NULL; accepts NULL inside. */
void reactor_host_destroy(struct reactor_host **host);

#endif
