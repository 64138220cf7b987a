/* SPDX-License-Identifier: Apache-2.0 */
/* Sandboxes and containers in user namespaces (user_namespace_linux.h). */
#include "agent/runtime/engine_linux_impl.h"

#include <stdio.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agent/c_string.h"
#include "agent/runtime/user_namespace_linux.h"
#include "base/try.h"

static enum err ranges_path(
    const struct engine *engine, char out_path[FOLDER_PATH_MAX], struct error *error)
{
    return folder_path(out_path, error, "%s/user-ids", engine->dir);
}

/* Give the sandbox's files to the pod's root user, so that it can write /etc/hosts as it could
 * without a user namespace. */
static enum err give_files(
    struct engine *engine, const char *pod_uid, uint32_t owner, struct error *error)
{
    static const char *const names[] = {"hosts", "resolv.conf", "hostname", "shm"};
    char path[FOLDER_PATH_MAX];

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        TRY(engine_sandbox_path(engine, pod_uid, names[i], path, error));
        if (folder_has(path) && chown(path, owner, owner) != 0) {
            TRY(folder_fail(error, "change the owner of", path));
        }
    }
    return ERR_OK;
}

enum err engine_have_user_namespace(
    struct engine *engine, const struct runtime_sandbox *sandbox, struct error *error)
{
    static const char *const names[] = {"user", "uts", "ipc"};
    char paths[3][FOLDER_PATH_MAX], ranges[FOLDER_PATH_MAX];
    const struct user_namespace_pod pod = {.ranges = ranges,
        .pod_uid = sandbox->pod_uid,
        .netns = sandbox->netns,
        .hostname = sandbox->hostname,
        .user = paths[0],
        .uts = paths[1],
        .ipc = paths[2]};
    enum err err = ranges_path(engine, ranges, error);

    if (sandbox->netns == NULL || sandbox->is_host_ipc || sandbox->is_host_pid) {
        return error_set(error, ERR_UNSUPPORTED,
            "hostUsers: false cannot be combined with hostNetwork, hostIPC or hostPID");
    }
    TRY(err);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        TRY(engine_sandbox_path(engine, sandbox->pod_uid, names[i], paths[i], error));
    }
    TRY(user_namespace_set_up(&pod, error));
    return give_files(
        engine, sandbox->pod_uid, user_namespace_first_id(ranges, sandbox->pod_uid), error);
}

enum err engine_release_user_ids(struct engine *engine, const char *pod_uid, struct error *error)
{
    char ranges[FOLDER_PATH_MAX];

    TRY(ranges_path(engine, ranges, error));
    return user_namespace_release(ranges, pod_uid, error);
}

static enum err map_volumes(
    const char *id, struct arena *arena, struct runtime_container *container, struct error *error)
{
    struct runtime_mount *mounts =
        arena_alloc_array(arena, container->mounts_count + 1, sizeof *mounts);
    char name[32], path[FOLDER_PATH_MAX];

    if (mounts == NULL) {
        return error_set(error, ERR_NO_MEMORY, "volumes: out of memory");
    }
    for (size_t i = 0; i < container->mounts_count; i++) {
        struct statvfs status;

        mounts[i] = container->mounts[i];
        if (mounts[i].image_id != NULL || mounts[i].is_device) {
            continue; /* Image layers are already ID-mapped. */
        }
        (void)snprintf(name, sizeof name, "volume-%zu", i);
        TRY(user_namespace_mount(id, mounts[i].source, name, USER_NAMESPACE_MAPPED, path, error));
        if (statvfs(path, &status) != 0) {
            return folder_fail(error, "read the mount options of", path);
        }
        mounts[i].is_nosuid = (status.f_flag & ST_NOSUID) != 0;
        mounts[i].is_nodev = (status.f_flag & ST_NODEV) != 0;
        mounts[i].is_noexec = (status.f_flag & ST_NOEXEC) != 0;
        mounts[i].source = c_string_of(arena, bytes_of_string(path));
        if (mounts[i].source == NULL) {
            return error_set(error, ERR_NO_MEMORY, "volumes: out of memory");
        }
    }
    container->mounts = mounts;
    return ERR_OK;
}

enum err engine_map_container(struct engine *engine, const char *id, struct arena *arena,
    struct runtime_container *container, struct error *error)
{
    char path[FOLDER_PATH_MAX];
    enum err err = ranges_path(engine, path, error);
    uint32_t first_id = err == ERR_OK ? user_namespace_first_id(path, container->pod_uid) : 0;

    if (first_id == 0) {
        return error_set(error, ERR_NOT_FOUND, "the pod has no range of user IDs");
    }
    TRY(engine_sandbox_path(engine, container->pod_uid, "user", path, error));
    TRY(user_namespace_add_container(id, path, first_id, error));
    return map_volumes(id, arena, container, error);
}

enum err engine_give_to_container(const char *id, const char *path, struct error *error)
{
    uint32_t owner = user_namespace_container_root(id);

    return owner == 0 || chown(path, owner, owner) == 0
               ? ERR_OK
               : folder_fail(error, "change the owner of", path);
}
