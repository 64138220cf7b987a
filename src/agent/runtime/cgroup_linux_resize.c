/* SPDX-License-Identifier: Apache-2.0 */
/*
 * In-place resize. The pod's limits are raised first and lowered last: cgroup v1 refuses a CPU
 * quota above that of the parent, and a container must never be held to the pod's old memory limit.
 */
#include "agent/runtime/cgroup_linux_impl.h"

#include "agent/images/folder_linux.h"
#include "base/try.h"

static const char *quota_file(const struct cgroup *cgroup)
{
    return cgroup_is_v2(cgroup) ? "cpu.max" : "cpu.cfs_quota_us";
}

static const char *memory_file(const struct cgroup *cgroup)
{
    return cgroup_is_v2(cgroup) ? "memory.max" : "memory.limit_in_bytes";
}

/* Whether `limit` is above `current`. A `current` of 0 means unlimited. */
static bool is_raised(int64_t limit, uint64_t current)
{
    return current > 0 && (uint64_t)limit > current;
}

static enum err set_quota(
    struct cgroup *cgroup, const char *path, int64_t quota_us, struct error *error)
{
    return quota_us == 0 ? ERR_OK
                         : cgroup_write(cgroup, "cpu", path, quota_file(cgroup), quota_us, error);
}

/* Set the memory limit. In cgroup v1 the memory+swap limit must never be below it, so that limit is
 * raised first and lowered last. */
static enum err set_memory(
    struct cgroup *cgroup, const char *path, int64_t limit, bool is_container, struct error *error)
{
    static const char *const swap = "memory.memsw.limit_in_bytes";
    bool has_swap = is_container && !cgroup_is_v2(cgroup) && cgroup_has_swap_limit(cgroup);
    bool is_growing = is_raised(limit, cgroup_read(cgroup, "memory", path, memory_file(cgroup)));

    if (limit == 0) {
        return ERR_OK;
    }
    if (has_swap && is_growing) {
        TRY(cgroup_write(cgroup, "memory", path, swap, limit, error));
    }
    TRY(cgroup_write(cgroup, "memory", path, memory_file(cgroup), limit, error));
    return has_swap && !is_growing ? cgroup_write(cgroup, "memory", path, swap, limit, error)
                                   : ERR_OK;
}

/* Refuse with ERR_BUSY to lower the memory limit to the current usage or less. In cgroup v2, the
 * kernel would kill the container. */
static enum err check_usage(struct cgroup *cgroup, const char *path,
    const struct runtime_limits *limits, struct error *error)
{
    uint64_t current = cgroup_read(cgroup, "memory", path, memory_file(cgroup));
    uint64_t used, processes;

    if (limits->memory_max == 0 || (current > 0 && (uint64_t)limits->memory_max >= current)) {
        return ERR_OK;
    }
    cgroup_measure(cgroup, path, &used, &processes);
    if (used < (uint64_t)limits->memory_max) {
        return ERR_OK;
    }
    return error_set(error, ERR_BUSY,
        "cannot decrease memory limits: %s%s would have a memory limit (%lld) below current usage",
        limits->name[0] == '\0' ? "the pod" : "container ", limits->name,
        (long long)limits->memory_max);
}

static enum err set_limits(struct cgroup *cgroup, const char *path,
    const struct runtime_limits *limits, struct error *error)
{
    TRY(set_memory(cgroup, path, limits->memory_max, limits->id[0] != '\0', error));
    TRY(set_quota(cgroup, path, limits->cpu_quota_us, error));
    return limits->cpu_shares > 0 ? cgroup_set_shares(cgroup, path, limits->cpu_shares, error)
                                  : ERR_OK;
}

static enum err grow_pod(struct cgroup *cgroup, const char *path,
    const struct runtime_limits *limits, struct error *error)
{
    if (is_raised(limits->cpu_quota_us, cgroup_read(cgroup, "cpu", path, quota_file(cgroup)))) {
        TRY(set_quota(cgroup, path, limits->cpu_quota_us, error));
    }
    if (is_raised(limits->memory_max, cgroup_read(cgroup, "memory", path, memory_file(cgroup)))) {
        TRY(set_memory(cgroup, path, limits->memory_max, false, error));
    }
    return ERR_OK;
}

struct clamp {
    struct cgroup *cgroup;
    const char *pod;
    int64_t quota_us;
};

/* Exited containers keep their cgroups, whose quotas would prevent lowering the pod's. A failure
 * here is reported when the pod's quota is set. */
static void clamp_quota(void *data, const char *name)
{
    const struct clamp *clamp = data;
    char path[FOLDER_PATH_MAX];
    struct error ignored;

    if (folder_path(path, &ignored, "%s/%s", clamp->pod, name) == ERR_OK &&
        cgroup_read(clamp->cgroup, "cpu", path, quota_file(clamp->cgroup)) >
            (uint64_t)clamp->quota_us) {
        (void)!set_quota(clamp->cgroup, path, clamp->quota_us, &ignored);
    }
}

static enum err finish_pod(struct cgroup *cgroup, const char *path,
    const struct runtime_limits *limits, struct error *error)
{
    struct clamp clamp = {cgroup, path, limits->cpu_quota_us};
    char directory[FOLDER_PATH_MAX];

    TRY(folder_path(directory, error, "%s%s", cgroup_mount(cgroup, "cpu"), path));
    if (!cgroup_is_v2(cgroup) && limits->cpu_quota_us > 0) {
        TRY(folder_list(directory, clamp_quota, &clamp, error));
    }
    return set_limits(cgroup, path, limits, error);
}

enum err cgroup_resize(
    struct cgroup *cgroup, const struct runtime_resize *resize, struct error *error)
{
    char pod[CGROUP_PATH_MAX], path[CGROUP_PATH_MAX];

    cgroup_path(cgroup, resize->pod_uid, NULL, pod);
    TRY(grow_pod(cgroup, pod, &resize->pod, error));
    for (size_t i = 0; i < resize->containers_count; i++) {
        cgroup_path(cgroup, resize->pod_uid, resize->containers[i].id, path);
        TRY(check_usage(cgroup, path, &resize->containers[i], error));
    }
    if (!resize->only_grows) {
        TRY(check_usage(cgroup, pod, &resize->pod, error));
    }
    for (size_t i = 0; i < resize->containers_count; i++) {
        cgroup_path(cgroup, resize->pod_uid, resize->containers[i].id, path);
        TRY(set_limits(cgroup, path, &resize->containers[i], error));
    }
    return !resize->only_grows ? finish_pod(cgroup, pod, &resize->pod, error) : ERR_OK;
}
