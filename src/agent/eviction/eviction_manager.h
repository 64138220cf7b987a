/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The node-pressure eviction manager: keeps a node from running out of memory, disk space and PIDs.
 * It checks every two seconds, removes unused images, trashed volumes and dead containers first,
 * and then evicts pods one at a time until the pressure is gone.
 *
 *   normal ──▶ reclaim (disk only) ──▶ pressure  ──▶ rank pods ──▶ evict one ──▶ gone ─┐
 *     ▲                                                 ▲                              │
 *     └───────── transition period ◀────────────────────┴──────────────────────────────┘
 *
 * Owner    create/destroy; destroy it after the runtime is gone and can no longer call back, and
 *          before the recorder and the client.
 * Thread   loop thread.
 */
#ifndef AGENT_EVICTION_EVICTION_MANAGER_H
#define AGENT_EVICTION_EVICTION_MANAGER_H

#include "agent/event_recorder.h"
#include "agent/eviction/pressure.h"
#include "agent/pod_worker.h"
#include "agent/volumes/trash_purge.h"
#include "base/metric_text.h"

struct eviction_manager;

/* Strings and pointers must outlive the eviction manager. */
struct eviction_manager_options {
    struct env *env;
    struct runtime *runtime;
    struct event_recorder *recorder;
    const char *node;
    struct pressure *pressure; /* The node's pressure state, which is kept up to date. */
    host_load_fn on_load_read;
    void *load_data;
    /* Iterate over the node's pods; `cursor` starts at 0. Returns NULL after the last one. */
    struct pod_worker *(*on_pod_wanted)(void *data, uint32_t *cursor);
    void (*on_pressure_changed)(void *data);
    struct trash_purge *trash; /* May be NULL. */
    struct api_client *client;
    const char *data_dir; /* NULL: the local volumes are not measured. */
    void *data;
};

/* Starts immediately. ERR_NO_MEMORY. */
MUST_USE enum err eviction_manager_create(
    const struct eviction_manager_options *options, struct eviction_manager **out_eviction_manager);

/* Append the metrics of how many pods were evicted, and why. Accepts NULL: eviction is disabled. */
void eviction_manager_expose(
    const struct eviction_manager *eviction_manager, struct metric_text *text);

/* Frees `*eviction_manager` and sets it to NULL. It may already be NULL. */
void eviction_manager_destroy(struct eviction_manager **eviction_manager);

#endif
