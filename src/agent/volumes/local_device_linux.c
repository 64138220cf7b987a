/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/local_device_linux.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "agent/runtime/command_linux.h"
#include "base/auto.h"
#include "base/trace.h"
#include "base/try.h"

enum { CHUNK_SIZE = 1 << 20, COMMAND_MS = 3600 * 1000, TYPE_MAX = 16 };

/* Run args[0] from the system's directories, which the agent's PATH may lack. */
static enum err run(const char **args, int stop, struct error *error)
{
    const char *name = args[0];
    char program[FOLDER_PATH_MAX];
    enum err err;

    if (!command_find(name, program, sizeof program)) {
        return error_set(error, ERR_UNSUPPORTED, "the program %s is missing on this node", name);
    }
    args[0] = program;
    err = command_run_until(args, COMMAND_MS, stop, error);
    args[0] = name;
    return err;
}

/* Signatures prove nothing: raw databases, plain dm-crypt and damaged file systems have none. */
static enum err check_blank(
    const struct local_device *device, bool *out_is_blank, struct error *error)
{
    AUTO(buffer_deinit) struct buffer buffer = {.size_max = CHUNK_SIZE};
    uint8_t *chunk = buffer_reserve(&buffer, CHUNK_SIZE);
    AUTO(folder_close) int file = open(device->path, O_RDONLY | O_EXCL | O_CLOEXEC);
    struct pollfd stop = {.fd = device->stop, .events = POLLIN};

    if (file < 0) {
        *out_is_blank = false;
        return errno == EBUSY ? ERR_OK : folder_fail(error, "open", device->path);
    }
    if (chunk == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    for (off_t offset = 0; poll(&stop, 1, 0) <= 0;) {
        ssize_t size = read(file, chunk, CHUNK_SIZE);

        if (size < 0) {
            return folder_fail(error, "read", device->path);
        }
        if (size == 0 || chunk[0] != 0 || memcmp(chunk, chunk + 1, (size_t)size - 1) != 0) {
            *out_is_blank = size == 0 && offset > 0;
            return ERR_OK;
        }
        (void)posix_fadvise(file, offset, size, POSIX_FADV_DONTNEED);
        offset += size;
    }
    return error_set(error, ERR_CANCELED, "the check of %.200s was stopped", device->path);
}

/* mkfs is never cancelled: half a file system would count as data. */
static enum err format(const struct local_device *device, const char *type, struct error *error)
{
    char program[sizeof "mkfs." + TYPE_MAX];
    const char *ext[] = {program, "-q", "-m0", device->path, NULL};
    const char *other[] = {program, device->path, NULL};

    if (device->is_read_only) {
        return error_set(error, ERR_CONFLICT,
            "%.200s has no file system, and a read-only volume is not formatted", device->path);
    }
    (void)snprintf(program, sizeof program, "mkfs.%s", type);
    trace(TRACE_INFO, "agent", "formatting the blank device %s as %s", device->path, type);
    return run(strncmp(type, "ext", 3) == 0 ? ext : other, -1, error);
}

static bool is_in_use(const struct local_device *device)
{
    AUTO(folder_close) int file = open(device->path, O_RDONLY | O_EXCL | O_CLOEXEC);

    return file < 0 && errno == EBUSY;
}

/* All mounts of a device share one mode. A reader joins a writer's, and gets a read-only bind mount
 * from the caller. A writer changes the mode, while the readers' mounts stay read-only. */
static enum err mount_as(const struct local_device *device, const char *type, struct error *error)
{
    const char *args[] = {"mount", device->is_read_only ? "-nr" : "-nw", "-t", type, "-o",
        device->options, device->path, device->target, NULL, NULL};
    const char *remount[] = {"mount", "-n", "-o", "remount,rw", device->target, NULL};
    enum err err;

    if (!is_in_use(device)) {
        args[1] = "-n"; /* A write-protected device is then mounted read-only. */
        return run(args, device->stop, error);
    }
    err = run(args, device->stop, error);
    args[sizeof args / sizeof *args - 2] = device->is_read_only ? "-w" : "-r";
    if (err != ERR_IO || run(args, device->stop, NULL) != ERR_OK) {
        return err;
    }
    *error = (struct error){0};
    err = device->is_read_only ? ERR_OK : run(remount, device->stop, error);
    if (err != ERR_OK) {
        (void)umount2(device->target, MNT_DETACH);
    }
    return err;
}

enum err local_device_mount(const struct local_device *device, struct error *error)
{
    bool has_type = device->type != NULL && device->type[0] != '\0', is_blank = false;
    const char *type = has_type ? device->type : "auto";
    enum err err;

    if (strlen(type) > TYPE_MAX ||
        type[strspn(type, "abcdefghijklmnopqrstuvwxyz0123456789")] != '\0') {
        return error_set(error, ERR_INVALID, "invalid fsType \"%.64s\"", type);
    }
    TRY(check_blank(device, &is_blank, error));
    if (is_blank) {
        TRY(format(device, has_type ? type : "ext4", error));
    }
    err = mount_as(device, type, error);
    if (err != ERR_OK && !is_blank) {
        error_prefix(error,
            "cannot mount %.100s as type %s with options %.60s (it is not blank, so it was not "
            "formatted)",
            device->path, type, device->options);
    }
    return err;
}

enum err local_device_expand(
    const struct local_device *device, int64_t old_size, int64_t size, struct error *error)
{
    AUTO(folder_close) int file = open(device->path, O_RDONLY | O_CLOEXEC);
    off_t available = file < 0 ? -1 : lseek(file, 0, SEEK_END);
    const char *ext[] = {"resize2fs", device->path, NULL};
    const char *xfs[] = {"xfs_growfs", "-d", device->target, NULL};
    struct stat node, root;
    struct statfs mounted;

    if (available < 0 || fstat(file, &node) != 0 || stat(device->target, &root) != 0 ||
        statfs(device->target, &mounted) != 0) {
        return folder_fail(error, "expand", device->path);
    }
    if (mounted.f_type != EXT4_SUPER_MAGIC && mounted.f_type != XFS_SUPER_MAGIC) {
        return error_set(error, ERR_UNSUPPORTED, "only ext3, ext4 and XFS can be expanded");
    }
    if (node.st_rdev != root.st_dev) {
        return error_set(error, ERR_CONFLICT, "%.200s is not the mounted device", device->path);
    }
    if (available >= old_size && available < size) {
        return error_set(error, ERR_CONFLICT, "cannot expand to %lld bytes: %.200s has only %lld",
            (long long)size, device->path, (long long)available);
    }
    return run(mounted.f_type == XFS_SUPER_MAGIC ? xfs : ext, device->stop, error);
}
