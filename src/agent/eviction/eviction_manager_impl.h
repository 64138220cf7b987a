/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared by the parts of the eviction manager.
 *
 * Owner    eviction_manager.h.
 */
#ifndef AGENT_EVICTION_EVICTION_MANAGER_IMPL_H
#define AGENT_EVICTION_EVICTION_MANAGER_IMPL_H

#include "agent/eviction/eviction_manager.h"

enum { DISK_ROUND_SOON_MS = 30000 }; /* Between rounds while disk space is low. */

/* A round frees disk space until it reaches its targets, or nothing reclaimable is left. */
struct disk_reclaimer {
    uint64_t round_ends_ms; /* The deadline of the running round, or 0. */
    uint64_t next_round_ms;
    uint64_t image_target, trash_target; /* Free bytes to reach, or 0. */
    uint64_t pulled_bytes;               /* Of the running pulls, when the last pruning began. */
    bool is_low, is_short; /* At the last check: below a target's trigger; below a threshold. */
    bool is_pruning;
    bool is_exhausted; /* A round has ended since a threshold was met. */
};

/* Times are by the loop clock. */
struct eviction_manager {
    struct eviction_manager_options options;
    struct env_timer *timer;
    struct host_load load;
    struct disk_reclaimer disk;
    struct volume_report *report; /* The last measurement of the volumes, or NULL. */
    uint64_t next_report_ms;
    uint64_t measured_ms; /* When measuring the pods began, or 0. */
    uint64_t evictions[PRESSURE_KINDS];
    uint64_t leaving_ms;     /* When the wait for evicted pods to stop began, or 0. */
    enum pressure_kind kind; /* The resource being measured. */
    bool is_of_inodes;
    bool has_evicted; /* Since the disk was last reclaimed. */
};

/* Log a message and record it as an event of the node. */
__attribute__((format(printf, 4, 5))) void eviction_manager_record(
    const struct eviction_manager *eviction_manager, bool is_warning, const char *reason,
    const char *format, ...);

/* Call this after each measurement of the load. */
void eviction_manager_reclaim_disk(struct eviction_manager *eviction_manager);

/* Call this after each update of the pressure. */
void eviction_manager_report_volumes(struct eviction_manager *eviction_manager);

/* Start to measure the volumes, unless that is under way or was just done. */
void eviction_manager_measure_volumes(struct eviction_manager *eviction_manager);
bool eviction_manager_is_measuring_volumes(const struct eviction_manager *eviction_manager);

/* By how many bytes the pod's local volumes exceeded their claims. 0 during a measurement. */
uint64_t eviction_manager_claim_excess(
    const struct eviction_manager *eviction_manager, const struct doc *pod);

/* Abandon the report, if one is being made. */
void eviction_manager_end_report(struct eviction_manager *eviction_manager);

#endif
