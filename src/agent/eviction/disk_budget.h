/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The figures that image pulls and the disk reclaimer exchange about the file system of the images.
 *
 * Owner    the container runtime. A zeroed budget reserves nothing.
 * Thread   any.
 */
#ifndef AGENT_EVICTION_DISK_BUDGET_H
#define AGENT_EVICTION_DISK_BUDGET_H

#include "base/beacon.h"

struct disk_budget {
    struct beacon reserved_bytes, reserved_inodes; /* Pulls leave this much free. */
    struct beacon pulled_bytes;                    /* Written by the running pulls. */
};

#endif
