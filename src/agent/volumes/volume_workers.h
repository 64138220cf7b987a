/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs volume operations that may hang. Jobs with the same key run one after the other, and each
 * busy key has a thread of its own.
 *
 * Owner    create/destroy.
 * Thread   loop thread.
 * Limit    VOLUME_WORKERS_MAX threads. Beyond that, keys take turns as threads become free.
 * Promise  each job is answered once, and never before its submission has returned.
 */
#ifndef AGENT_VOLUMES_VOLUME_WORKERS_H
#define AGENT_VOLUMES_VOLUME_WORKERS_H

#include "base/env.h"

#define VOLUME_WORKERS_MAX 1024

struct volume_workers;

/* Fails with ERR_NO_MEMORY or ERR_TOO_MANY. */
MUST_USE enum err volume_workers_create(struct env *env, struct volume_workers **out_workers);

/* Runs and answers the remaining jobs, frees the pool and sets the pointer to NULL. It may already
 * be NULL. */
void volume_workers_destroy(struct volume_workers **workers);

/* Like env_worker_submit(). The key is copied. */
void volume_workers_submit(struct volume_workers *workers, const char *key, struct env_job *job);

#endif
