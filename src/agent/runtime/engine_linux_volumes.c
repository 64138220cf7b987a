/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/engine_linux_impl.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/host/disk_use_linux.h"
#include "agent/host/openat2_linux.h"
#include "agent/runtime/cgroup_stats_linux.h"
#include "agent/runtime/command_linux.h"
#include "agent/runtime/oci_config.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"

enum { COPY_TIMEOUT_MS = 600000, DIRECTORY_MODE = 0755 };

/* -- Directories that an image declares as VOLUME ---------------------------------------------- */

/* Normalize a VOLUME path to the form "/data". Returns NULL for the root and for system
 * directories, which an image may not mount over. */
static const char *read_target(const char *volume, struct arena *arena)
{
    static const char *const of_system[] = {"/proc", "/sys", "/dev"};
    struct bytes text = bytes_of_string(volume);
    struct bytes target;

    while (text.size > 0 && text.base[0] == '/') {
        text = bytes_of(text.base + 1, text.size - 1);
    }
    while (text.size > 0 && text.base[text.size - 1] == '/') {
        text.size--;
    }
    target = text_format(arena, "/%.*s", TEXT_OF(text));
    for (size_t i = 0; i < sizeof of_system / sizeof *of_system && target.base != NULL; i++) {
        size_t size = strlen(of_system[i]);
        if (text_begins(target, of_system[i]) &&
            (target.size == size || target.base[size] == '/')) {
            return NULL;
        }
    }
    return text.size == 0 ? NULL : (const char *)target.base;
}

/* Open a directory of the image, resolving symbolic links within the image. */
static int open_inside(const char *rootfs, const char *target)
{
    struct open_how how = {.flags = O_PATH | O_DIRECTORY | O_CLOEXEC,
        .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS};
    AUTO(folder_close) int root = open(rootfs, O_PATH | O_DIRECTORY | O_CLOEXEC);

    return root < 0 ? -1 : openat2_retrying(root, target, &how);
}

/* Create the directory with the contents, owner and mode that it has in the image. */
static enum err fill(const char *path, int inside, struct error *error)
{
    char from[64];
    const char *const args[] = {"cp", "--archive", "--reflink=auto", from, path, NULL};

    TRY(folder_make(path, error));
    if (chmod(path, DIRECTORY_MODE) != 0) {
        return folder_fail(error, "set the mode of", path);
    }
    if (inside < 0) {
        return ERR_OK;
    }
    (void)snprintf(from, sizeof from, "/proc/%d/fd/%d/.", getpid(), inside);
    return command_run(args, COPY_TIMEOUT_MS, error);
}

/* Create the container's volume `i`. If the image has a file at that path, it is left alone and the
 * target of `out_mount` is set to NULL. */
static enum err make_volume(struct engine *engine, const char *id, size_t i, struct arena *arena,
    struct runtime_mount *out_mount, struct error *error)
{
    AUTO(folder_close) int inside = -1;
    char path[FOLDER_PATH_MAX];
    char name[32];
    enum err err;

    TRY(engine_container_path(engine, id, "rootfs", path, error));
    inside = open_inside(path, out_mount->target);
    if (inside < 0 && errno != ENOENT) {
        out_mount->target = NULL;
        return ERR_OK;
    }
    (void)snprintf(name, sizeof name, "volumes/%zu", i);
    TRY(engine_container_path(engine, id, name, path, error));
    err = fill(path, inside, error);
    if (err == ERR_OK && inside < 0) {
        err = engine_give_to_container(id, path, error);
    }
    out_mount->source = (const char *)arena_copy(arena, bytes_of(path, strlen(path) + 1));
    TRY(err);
    return out_mount->source == NULL ? ERR_NO_MEMORY : ERR_OK;
}

enum err engine_have_volumes(struct engine *engine, const char *id,
    const struct image_config *image, struct arena *arena, struct runtime_container *container,
    struct error *error)
{
    size_t count = container->mounts_count;
    struct runtime_mount *mounts;

    for (size_t i = 0; image->volumes[i] != NULL; i++) {
        count++;
    }
    mounts = arena_alloc_array(arena, count + 1, sizeof *mounts);
    if (mounts == NULL) {
        return error_set(error, ERR_NO_MEMORY, "volumes of the image: out of memory");
    }
    if (container->mounts_count > 0) {
        memcpy(mounts, container->mounts, container->mounts_count * sizeof *mounts);
    }
    container->mounts = mounts;
    for (size_t i = 0; image->volumes[i] != NULL; i++) {
        struct runtime_mount *mount = &mounts[container->mounts_count];
        enum err err;

        *mount = (struct runtime_mount){.target = read_target(image->volumes[i], arena)};
        if (mount->target == NULL || oci_config_has_mount(container, mount->target)) {
            continue;
        }
        err = make_volume(engine, id, i, arena, mount, error);
        if (err != ERR_OK) {
            error_prefix(error, "the image's volume %.200s", mount->target);
            return err;
        }
        container->mounts_count += mount->target != NULL;
    }
    return ERR_OK;
}

/* -- Usage ------------------------------------------------------------------------------------- */

static void add_disk_use(const char *path, struct runtime_use *use)
{
    uint64_t inodes;

    use->disk += disk_use_count(path, &inodes);
    use->inodes += inodes;
}

static uint64_t allocated_bytes(const char *path)
{
    struct stat status;

    return lstat(path, &status) == 0 ? (uint64_t)status.st_blocks * S_BLKSIZE : 0;
}

/* A container can also fill the node's disk through the files that are mounted into it. */
static uint64_t mounted_file_bytes(struct engine *engine, const char *pod_uid, const char *id)
{
    static const char *const names[] = {"hosts", "resolv.conf", "hostname"};
    char path[FOLDER_PATH_MAX];
    struct error ignored;
    uint64_t bytes = 0;

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (engine_sandbox_path(engine, pod_uid, names[i], path, &ignored) == ERR_OK) {
            bytes += allocated_bytes(path);
        }
    }
    if (engine_container_path(engine, id, "message", path, &ignored) == ERR_OK) {
        bytes += allocated_bytes(path);
    }
    return bytes;
}

enum err engine_container_measure(struct engine *engine, const char *id, bool with_disk,
    struct runtime_use *out_use, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = (size_t)RUNTIME_RECORD_SIZE_MAX * 4};
    struct runtime_record record;
    char path[FOLDER_PATH_MAX];
    const char *name;

    TRY(engine_read_container(engine, id, &arena, &record, error));
    *out_use = (struct runtime_use){0};
    cgroup_path(engine->cgroup, record.status.pod_uid, id, path);
    cgroup_measure(engine->cgroup, path, &out_use->memory, &out_use->processes);
    if (!with_disk) {
        return ERR_OK;
    }
    TRY(engine_container_path(engine, id, "upper", path, error));
    add_disk_use(path, out_use);
    if (engine_container_path(engine, id, "volumes", path, error) == ERR_OK) {
        add_disk_use(path, out_use);
    }
    out_use->disk += mounted_file_bytes(engine, record.status.pod_uid, id);
    name = strrchr(record.log_path, '/'); /* Rotated logs are in the same directory. */
    if (name != NULL && folder_path(path, error, "%.*s", (int)(name - record.log_path),
                            record.log_path) == ERR_OK) {
        add_disk_use(path, out_use);
    }
    return ERR_OK;
}

void engine_gauge(struct engine *engine, struct runtime_gauge *gauges, size_t count,
    enum runtime_gauge_depth depth)
{
    for (size_t i = 0; i < count; i++) {
        cgroup_stats_linux_read(engine->cgroup, depth, &gauges[i]);
        if (depth == RUNTIME_GAUGE_ALL && gauges[i].is_known) {
            cgroup_stats_linux_add_disk(engine->dir, &gauges[i]);
        }
    }
}
