/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The node-pressure eviction manager: keeps a node from running out of memory, disk space and PIDs.
 * It checks every two seconds, removes unused images first, and then evicts pods one at a time
 * until the pressure is gone.
 *
 *   normal ──▶ pressure ──▶ remove images (disk) ──▶ rank pods ──▶ evict one ──▶ gone ─┐
 *     ▲                                                 ▲                              │
 *     └──────────── for ten seconds ◀───────────────────┴──────────────────────────────┘
 *
 * Owner    create/destroy; destroy it after the runtime is gone and can no longer call back, and
 *          before the recorder.
 * Thread   loop thread.
 */
#ifndef AGENT_EVICTION_EVICTION_MANAGER_H
#define AGENT_EVICTION_EVICTION_MANAGER_H

#include "agent/event_recorder.h"
#include "agent/eviction/pressure.h"
#include "agent/pod_worker.h"
#include "base/metric_text.h"

struct eviction_manager;

/* Strings and pointers must outlive the eviction manager. */
struct eviction_manager_options {
    struct env *env;
    struct runtime *runtime;
    struct event_recorder *recorder;
    const char *node;
    struct pressure *pressure; /* What the node is short of: kept as it is now. */
    host_load_fn on_load_read;
    void *load_data;
    /* The next pod that is looked after; `cursor` is 0 at first. NULL behind the last one. */
    struct pod_worker *(*on_pod_wanted)(void *data, uint32_t *cursor);
    void (*on_pressure_changed)(void *data);
    void *data;
};

/* Begin at once. ERR_NO_MEMORY. */
MUST_USE enum err eviction_manager_create(
    const struct eviction_manager_options *options, struct eviction_manager **out_eviction_manager);

/* Append how many pods were evicted, and for what. NULL: none ever are. */
void eviction_manager_expose(
    const struct eviction_manager *eviction_manager, struct metric_text *text);

/* Leaves NULL; accepts NULL inside. */
void eviction_manager_destroy(struct eviction_manager **eviction_manager);

#endif
