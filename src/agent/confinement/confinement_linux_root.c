/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/confinement/confinement_linux_impl.h"

#include <fcntl.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/try.h"

/* The new root is built here: the directory always exists, and hides none of the paths. */
#define STAGE "/proc"
#define COPY STAGE "/copy"
#define COPY_SIZE_MAX (16U << 20)
#define INERT (MS_NOSUID | MS_NODEV | MS_NOEXEC)

static enum err mount_failed(const char *what, const char *path, struct error *error)
{
    return confinement_is_forbidden(errno) ? ERR_UNSUPPORTED : folder_fail(error, what, path);
}

/* Create what is missing of `target`. Every user may search the directories. */
static enum err make_mount_point(char *target, bool is_directory, struct error *error)
{
    if (is_directory && mkdir(target, 0755) == 0) {
        return ERR_OK; /* The lower layers of an image have one parent. */
    }
    for (char *slash = strchr(target + sizeof STAGE, '/'); slash != NULL;
         slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        if (!folder_has(target) && mkdir(target, 0755) != 0) {
            return folder_fail(error, "create", target);
        }
        *slash = '/';
    }
    if (folder_has(target)) {
        return ERR_OK;
    }
    if (!is_directory) {
        return folder_write(target, bytes_of_string(""), 0644, false, error);
    }
    return mkdir(target, 0755) == 0 ? ERR_OK : folder_fail(error, "create", target);
}

/* A copy is readable without root. And a file that is itself a bind mount, as in a container,
 * cannot be mounted again once the host has replaced it. */
static enum err copy_file(const char *path, struct error *error)
{
    AUTO(buffer_deinit) struct buffer content = {.size_max = COPY_SIZE_MAX};

    TRY(folder_read(path, &content, error));
    return folder_write(COPY, buffer_bytes(&content), 0644, false, error);
}

/* A user namespace must not uncover what its parent has mounted below a directory. */
static bool bind_mount(const char *source, const char *target)
{
    return mount(source, target, NULL, MS_BIND, NULL) == 0 ||
           (errno == EINVAL && mount(source, target, NULL, MS_BIND | MS_REC, NULL) == 0);
}

static enum err bind_path(const struct confinement_path *one, struct error *error)
{
    const unsigned long flags = MS_REMOUNT | MS_BIND | INERT | (one->is_writable ? 0 : MS_RDONLY);
    char target[FOLDER_PATH_MAX];
    struct stat status;
    bool is_copied;

    if (one->path[0] != '/') {
        return error_set(error, ERR_INVALID, "%s is not an absolute path", one->path);
    }
    if (stat(one->path, &status) != 0) {
        return one->is_optional && errno == ENOENT ? ERR_OK : folder_fail(error, "find", one->path);
    }
    TRY(folder_path(target, error, STAGE "%s", one->path));
    TRY(make_mount_point(target, S_ISDIR(status.st_mode), error));
    is_copied = S_ISREG(status.st_mode) && !one->is_writable && status.st_size <= COPY_SIZE_MAX;
    if (is_copied) {
        TRY(copy_file(one->path, error));
    }
    if (!bind_mount(is_copied ? COPY : one->path, target) ||
        mount(NULL, target, NULL, flags, NULL) != 0) {
        return mount_failed("mount", one->path, error);
    }
    return !is_copied || unlink(COPY) == 0 ? ERR_OK : folder_fail(error, "remove", COPY);
}

/* Detaching the old root releases this namespace's copies of the pods' volumes. An initramfs cannot
 * be detached; there the host's unmounts still propagate to the copies. */
static enum err enter_stage(struct error *error)
{
    if (mount(NULL, STAGE, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY | INERT, NULL) != 0 ||
        chdir(STAGE) != 0) {
        return mount_failed("enter", "the new root", error);
    }
    if ((syscall(SYS_pivot_root, ".", ".") == 0 ? umount2(".", MNT_DETACH) : chroot(".")) != 0 ||
        chdir("/") != 0) {
        return mount_failed("enter", "the new root", error);
    }
    return ERR_OK;
}

static enum err build_root(const struct confinement *confinement, struct error *error)
{
    for (size_t i = 0; i < confinement->path_count; i++) {
        TRY(bind_path(&confinement->paths[i], error));
    }
    return enter_stage(error);
}

enum err confinement_change_root(const struct confinement *confinement, struct error *error)
{
    mode_t mask;
    enum err err;

    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) != 0 ||
        mount("tmpfs", STAGE, "tmpfs", INERT, "mode=0755") != 0) {
        return mount_failed("create", "a mount namespace", error);
    }
    mask = umask(0);
    err = build_root(confinement, error);
    (void)umask(mask);
    return err;
}
