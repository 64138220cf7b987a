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

struct pressure {
    bool is_short[PRESSURE_KINDS];
    uint64_t better_since_ms[PRESSURE_KINDS]; /* Loop clock; 0: it is not. */
};

/* The amount of one kind below which a node is short. */
int64_t pressure_threshold(enum pressure_kind kind, const struct host_load *load);

/* The same for files on the disk, of which a node can be short as well. */
int64_t pressure_threshold_files(const struct host_load *load);

/* Look at the load of now. A shortage begins at once and ends when there was enough for a while.
 * Returns whether anything has changed. */
bool pressure_look(struct pressure *pressure, const struct host_load *load, uint64_t now_ms);

/* How many bytes of disk should be free, so that unused images have to go; 0: they may stay;
 * UINT64_MAX: all of them go. */
uint64_t pressure_wanted_disk(const struct host_load *load);

#endif
