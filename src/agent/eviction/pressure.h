/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects node pressure (memory, disk, PIDs) by comparing the available resources with the
 * kubelet's eviction thresholds.
 *
 * Owner    the caller's storage; a zeroed struct is a node without pressure.
 * Thread   any: pure functions. The caller supplies the time.
 */
#ifndef AGENT_EVICTION_PRESSURE_H
#define AGENT_EVICTION_PRESSURE_H

#include "agent/host/host_facts.h"

enum pressure_kind { PRESSURE_MEMORY, PRESSURE_DISK, PRESSURE_PIDS, PRESSURE_KINDS };

enum pressure_need {
    PRESSURE_NEEDS_NOTHING,
    PRESSURE_NEEDS_SOFT_EVICTION, /* A soft threshold was met for its whole grace period. */
    PRESSURE_NEEDS_HARD_EVICTION,
};

struct pressure {
    bool is_short[PRESSURE_KINDS];
    uint64_t better_since_ms[PRESSURE_KINDS]; /* When the resource recovered (loop clock), or 0. */
    enum pressure_need needs[PRESSURE_KINDS];
    /* When each soft threshold was first met, or 0. The last element is for inodes. */
    uint64_t soft_since_ms[PRESSURE_KINDS + 1];
};

/* The eviction threshold: with less of this resource available, the node is under pressure. */
int64_t pressure_threshold(enum pressure_kind kind, const struct host_load *load);

/* The eviction threshold for free inodes. */
int64_t pressure_threshold_files(const struct host_load *load);

/* Whether a shortage of `kind` is one of inodes: the disk has enough free bytes. */
bool pressure_is_of_inodes(enum pressure_kind kind, const struct host_load *load);

/*
 * Evaluate the current load. Pressure starts as soon as a hard or soft threshold is met, and ends
 * once enough has been available for the transition period. Returns whether anything changed.
 */
bool pressure_update(struct pressure *pressure, const struct host_load *load, uint64_t now_ms);

/*
 * The free disk space, in bytes, that image garbage collection should reach; 0: unused images may
 * stay; UINT64_MAX: remove all of them.
 */
uint64_t pressure_disk_target(const struct host_load *load);

/* The same for emptying the volume trash. */
uint64_t pressure_trash_target(const struct host_load *load);

/* Whether any hard or soft threshold of a disk is met. */
bool pressure_is_disk_short(const struct host_load *load);

/* How much of the images' file system a pull must leave free. */
void pressure_pull_reserve(const struct host_load *load, uint64_t *out_bytes, uint64_t *out_inodes);

#endif
