/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/namespaces_linux.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/check.h"

#ifndef NSFS_MAGIC
#define NSFS_MAGIC 0x6e736673
#endif

static enum err pin(const char *from, const char *path, struct error *error)
{
    AUTO(folder_close) int file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    if (file < 0) {
        return folder_fail(error, "create", path);
    }
    return mount(from, path, NULL, MS_BIND, NULL) == 0 ? ERR_OK : folder_fail(error, "pin", path);
}

/* What the thread has made is pinned; then it goes back to where it was. */
static enum err pin_new(
    int flags, const char *uts, const char *hostname, const char *ipc, struct error *error)
{
    enum err err = ERR_OK;

    if (unshare(flags) != 0) {
        return folder_fail(error, "create namespaces for", uts != NULL ? uts : ipc);
    }
    if (uts != NULL && hostname != NULL && sethostname(hostname, strlen(hostname)) != 0) {
        err = folder_fail(error, "set the host name", hostname);
    }
    if (err == ERR_OK && uts != NULL) {
        err = pin("/proc/thread-self/ns/uts", uts, error);
    }
    if (err == ERR_OK && ipc != NULL) {
        err = pin("/proc/thread-self/ns/ipc", ipc, error);
    }
    return err;
}

enum err namespaces_pin(const char *uts, const char *hostname, const char *ipc, struct error *error)
{
    AUTO(folder_close) int own_uts = open("/proc/thread-self/ns/uts", O_RDONLY | O_CLOEXEC);
    AUTO(folder_close) int own_ipc = open("/proc/thread-self/ns/ipc", O_RDONLY | O_CLOEXEC);
    int flags = (uts != NULL ? CLONE_NEWUTS : 0) | (ipc != NULL ? CLONE_NEWIPC : 0);
    enum err err;

    if (flags == 0) {
        return ERR_OK;
    }
    if (own_uts < 0 || own_ipc < 0) {
        return folder_fail(error, "open", "/proc/thread-self/ns");
    }
    err = pin_new(flags, uts, hostname, ipc, error);
    CHECK(setns(own_uts, CLONE_NEWUTS) == 0);
    CHECK(setns(own_ipc, CLONE_NEWIPC) == 0);
    return err;
}

enum err namespaces_pin_of(int pid, const char *type, const char *path, struct error *error)
{
    char from[64];

    (void)snprintf(from, sizeof from, "/proc/%d/ns/%s", pid, type);
    return pin(from, path, error);
}

bool namespaces_is_pinned(const char *path)
{
    struct statfs status;

    return statfs(path, &status) == 0 && status.f_type == NSFS_MAGIC;
}

enum err namespaces_unmount(const char *path, struct error *error)
{
    /* One may lie on the other where a crash came between. */
    while (umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) == 0) {
    }
    return errno == EINVAL || errno == ENOENT ? ERR_OK : folder_fail(error, "unmount", path);
}
