/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the resource usage of a cgroup, v1 or v2 (Linux, "Control Group v2", "Memory Resource
 * Controller", "CPU Accounting Controller").
 *
 * Thread   any; it blocks briefly.
 */
#ifndef AGENT_RUNTIME_CGROUP_STATS_LINUX_H
#define AGENT_RUNTIME_CGROUP_STATS_LINUX_H

#include "agent/runtime/cgroup_linux.h"

/* Read the statistics of the cgroup that `gauge` identifies. Unreadable values stay 0, because a
 * cgroup can disappear at any time. */
void cgroup_stats_linux_read(
    const struct cgroup *cgroup, enum runtime_gauge_depth depth, struct runtime_gauge *gauge);

/* Add the disk counters in `text`: "8:0 rbytes=4096 wios=1" of cgroup v2, or "8:0 Read 4096" of v1,
 * where `is_bytes` tells bytes from operations. */
void cgroup_stats_linux_add_io(struct bytes text, bool is_bytes, struct runtime_gauge *gauge);

/* List the disk that holds `path` even before the first I/O, so that a rate includes that I/O. */
void cgroup_stats_linux_add_disk(const char *path, struct runtime_gauge *gauge);

#endif
