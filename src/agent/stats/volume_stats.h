/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Measures the usage of the pods' volumes and of the node's disk every VOLUME_STATS_MS.
 *
 * Owner    create/destroy; destroy it after the volumes are gone and can no longer call back.
 * Thread   loop thread.
 * Limit    VOLUME_STATS_MAX volumes; further volumes are not measured.
 */
#ifndef AGENT_STATS_VOLUME_STATS_H
#define AGENT_STATS_VOLUME_STATS_H

#include "agent/pod_worker.h"

#define VOLUME_STATS_MS 60000 /* The kubelet's default. */
#define VOLUME_STATS_MAX 8192

struct volume_stats;

/* Pointers must outlive the volume_stats. */
struct volume_stats_options {
    struct env *env;
    struct volumes *volumes;
    /* As in stats_collector_options. */
    struct pod_worker *(*on_pod_wanted)(void *data, uint32_t *cursor);
    void *data;
};

/* Fails with ERR_NO_MEMORY. */
MUST_USE enum err volume_stats_create(
    const struct volume_stats_options *options, struct volume_stats **out_stats_collector);

/* Frees `*stats` and sets it to NULL. It may already be NULL. */
void volume_stats_destroy(struct volume_stats **stats);

/*
 * The latest reading of a pod's volume `name`, or with "" and "" of the node's disk. NULL: there is
 * none.
 */
const struct volumes_gauge *volume_stats_reading(
    const struct volume_stats *stats, struct bytes pod_uid, struct bytes name);

/* The wall-clock time of that reading; 0: never. */
uint64_t volume_stats_taken_ms(const struct volume_stats *stats);

#endif
