/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/devices_linux.h"

#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "agent/images/folder_linux.h"
#include "base/text.h"
#include "base/try.h"

struct finder {
    const char *dir;
    struct arena *arena;
    struct oci_config_device *list;
    size_t count;
    const char **directories; /* Relative to `dir`, such as "" and "/net". */
    size_t directories_count;
    size_t current; /* Index of the directory being listed. */
};

static const char *join(struct arena *arena, const char *base, const char *between, const char *end)
{
    return (const char *)text_format(arena, "%s%s%s%c", base, between, end, '\0').base;
}

static bool is_own(const char *path)
{
    static const char *const own[] = {"/console", "/fd", "/mqueue", "/pts", "/shm", NULL};

    for (size_t i = 0; own[i] != NULL; i++) {
        if (strcmp(path, own[i]) == 0) {
            return true;
        }
    }
    return false;
}

static struct oci_config_device device_of(const char *path, const struct stat *status)
{
    return (struct oci_config_device){.path = path,
        .is_block = S_ISBLK(status->st_mode),
        .major = major(status->st_rdev),
        .minor = minor(status->st_rdev),
        .mode = status->st_mode & 07777,
        .uid = status->st_uid,
        .gid = status->st_gid};
}

static void add(void *data, const char *name)
{
    struct finder *finder = data;
    const char *path = join(finder->arena, finder->directories[finder->current], "/", name);
    const char *whole = path == NULL ? NULL : join(finder->arena, finder->dir, path, "");
    struct stat status;

    if (whole == NULL || is_own(path) || lstat(whole, &status) != 0) {
        return;
    }
    if (S_ISDIR(status.st_mode) && finder->directories_count < DEVICES_LINUX_DIRECTORIES_MAX) {
        finder->directories[finder->directories_count++] = path;
    }
    if ((S_ISCHR(status.st_mode) || S_ISBLK(status.st_mode)) && finder->count < DEVICES_LINUX_MAX) {
        finder->list[finder->count++] = device_of(join(finder->arena, "/dev", path, ""), &status);
    }
}

enum err devices_linux_list(const char *dir, struct arena *arena,
    const struct oci_config_device **out_devices, size_t *out_count, struct error *error)
{
    struct finder finder = {.dir = dir, .arena = arena};
    struct error ignored;

    finder.list = arena_alloc_array(arena, DEVICES_LINUX_MAX, sizeof *finder.list);
    finder.directories =
        arena_alloc_array(arena, DEVICES_LINUX_DIRECTORIES_MAX, sizeof *finder.directories);
    if (finder.list == NULL || finder.directories == NULL) {
        return error_set(error, ERR_NO_MEMORY, "devices: out of memory");
    }
    finder.directories[finder.directories_count++] = "";
    TRY(folder_list(dir, add, &finder, error));
    while (++finder.current < finder.directories_count) {
        const char *whole = join(arena, dir, finder.directories[finder.current], "");

        /* Ignore errors, because a directory can vanish when its device is unplugged. */
        if (whole != NULL) {
            (void)!folder_list(whole, add, &finder, &ignored);
        }
    }
    for (size_t i = 0; i < finder.count; i++) {
        if (finder.list[i].path == NULL) {
            return error_set(error, ERR_NO_MEMORY, "devices: out of memory");
        }
    }
    *out_devices = finder.list;
    *out_count = finder.count;
    return ERR_OK;
}

enum err devices_linux_add(const struct runtime_container *container, struct arena *arena,
    const struct oci_config_device **devices, size_t *count, struct error *error)
{
    struct oci_config_device *list =
        arena_alloc_array(arena, *count + container->mounts_count + 1, sizeof *list);

    if (list == NULL) {
        return error_set(error, ERR_NO_MEMORY, "devices: out of memory");
    }
    if (*count > 0) {
        memcpy(list, *devices, *count * sizeof *list);
    }
    *devices = list;
    for (size_t i = 0; i < container->mounts_count; i++) {
        const struct runtime_mount *mount = &container->mounts[i];
        struct stat status;
        size_t index = 0;

        if (!mount->is_device) {
            continue;
        }
        if (stat(mount->source, &status) != 0) {
            return folder_fail(error, "find the device", mount->source);
        }
        if (!S_ISBLK(status.st_mode)) {
            return error_set(error, ERR_INVALID, "%.300s is not a block device", mount->source);
        }
        while (index < *count && strcmp(list[index].path, mount->target) != 0) {
            index++;
        }
        list[index] = device_of(mount->target, &status);
        list[index].is_read_only = mount->is_read_only;
        *count += index == *count;
    }
    return ERR_OK;
}
