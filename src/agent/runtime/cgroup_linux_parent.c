/* SPDX-License-Identifier: Apache-2.0 */
/* Limits on all pods together. */
#include "agent/runtime/cgroup_linux_impl.h"

#include "base/try.h"

#define MEMORY_UNLIMITED (INT64_C(1) << 62)
#define PIDS_UNLIMITED (1 << 22) /* The kernel's PID_MAX_LIMIT. */

void cgroup_measure_all_pods(struct cgroup *cgroup, uint64_t *out_memory, uint64_t *out_processes)
{
    char path[CGROUP_PATH_MAX];

    (void)cgroup_parent_path(cgroup, path);
    cgroup_measure(cgroup, path, out_memory, out_processes);
}

enum err cgroup_limit_all_pods(
    struct cgroup *cgroup, int64_t memory, int64_t pids, struct error *error)
{
    const struct {
        const char *controller, *file;
        int64_t value, unlimited;
    } limits[] = {{"pids", "pids.max", pids, PIDS_UNLIMITED},
        {"memory", cgroup_is_v2(cgroup) ? "memory.max" : "memory.limit_in_bytes", memory,
            MEMORY_UNLIMITED}};
    char path[CGROUP_PATH_MAX];
    bool is_default = cgroup_parent_path(cgroup, path);
    enum err err = memory > 0 || pids > 0 ? cgroup_make(cgroup, path, error) : ERR_OK;
    uint64_t used, processes;

    cgroup_measure(cgroup, path, &used, &processes);
    TRY(err);
    if (memory > 0 && used >= (uint64_t)memory) {
        return error_set(error, ERR_BUSY, "pods use more memory than the reservation leaves them");
    }
    for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++) {
        uint64_t before = cgroup_read(cgroup, limits[i].controller, path, limits[i].file);
        bool is_outdated = is_default && before > 0 && before < (uint64_t)limits[i].unlimited;

        if (limits[i].value > 0 || is_outdated) {
            TRY(cgroup_write(cgroup, limits[i].controller, path, limits[i].file,
                limits[i].value > 0 ? limits[i].value : limits[i].unlimited, error));
        }
    }
    return ERR_OK;
}
