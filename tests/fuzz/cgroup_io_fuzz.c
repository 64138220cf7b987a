/* SPDX-License-Identifier: Apache-2.0 */
/* The disk counters of a cgroup, in the formats of v1 and v2. */
#include "agent/runtime/cgroup_stats_linux.h"
#include "base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    struct runtime_gauge gauge = {0};

    cgroup_stats_linux_add_io(bytes_of(base, size), size % 2 == 0, &gauge);
    CHECK(gauge.disks_count <= RUNTIME_DISKS_MAX);
    return 0;
}
