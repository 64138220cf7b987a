/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/bridge_linux_impl.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "agent/runtime/user_namespace_linux.h"
#include "base/check.h"

/* CNI daemons such as Multus mount only this directory, which containerd uses. */
#define SHARED_DIR "/var/run/netns"

bool bridge_is_pinned(const char *path)
{
    struct statfs about;

    return statfs(path, &about) == 0 && about.f_type == NSFS_MAGIC;
}

enum err bridge_pin(
    const struct bridge *bridge, const char *path, bool has_user_namespace, struct error *error)
{
    int file;
    int code = 0;

    if (bridge_is_pinned(path)) {
        return ERR_OK;
    }
    file = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    if (file < 0) {
        return error_set(error, err_from_errno(errno), "%s: %s", path, strerror(errno));
    }
    close(file);
    if (has_user_namespace) {
        enum err err = user_namespace_pin_network(path, error);

        if (err != ERR_OK) {
            unlink(path);
        }
        return err;
    }
    if (unshare(CLONE_NEWNET) != 0) {
        code = errno;
        unlink(path);
        return error_set(
            error, err_from_errno(code), "cannot create a network namespace: %s", strerror(code));
    }
    if (mount("/proc/thread-self/ns/net", path, "none", MS_BIND, NULL) != 0) {
        code = errno;
    }
    CHECK(setns(bridge->home, CLONE_NEWNET) == 0);
    if (code != 0) {
        unlink(path);
        return error_set(error, err_from_errno(code),
            "cannot mount the network namespace at %s: %s", path, strerror(code));
    }
    return ERR_OK;
}

void bridge_shared_path(const char *pod_uid, char out_path[NETWORK_PATH_MAX])
{
    (void)snprintf(out_path, NETWORK_PATH_MAX, SHARED_DIR "/cni-%s", pod_uid);
}

enum err bridge_share(const char *path, const char *shared_path, struct error *error)
{
    if ((mkdir(SHARED_DIR, 0755) != 0 && errno != EEXIST) ||
        (mknod(shared_path, S_IFREG | 0600, 0) != 0 && errno != EEXIST) ||
        mount(path, shared_path, "none", MS_BIND, NULL) != 0) {
        return error_set(error, err_from_errno(errno),
            "cannot mount the network namespace at %s: %s", shared_path, strerror(errno));
    }
    return ERR_OK;
}

enum err bridge_unpin(const char *path, struct error *error)
{
    while (bridge_is_pinned(path)) {
        if (umount2(path, MNT_DETACH) != 0) {
            return error_set(
                error, err_from_errno(errno), "unmounting %s: %s", path, strerror(errno));
        }
    }
    if (unlink(path) != 0 && errno != ENOENT) {
        return error_set(error, err_from_errno(errno), "removing %s: %s", path, strerror(errno));
    }
    return ERR_OK;
}

enum err bridge_namespace_open(const char *path, int *out_file, struct error *error)
{
    int file = open(path, O_RDONLY | O_CLOEXEC);

    if (file < 0) {
        return error_set(error, err_from_errno(errno), "%s: %s", path, strerror(errno));
    }
    *out_file = file;
    return ERR_OK;
}

void bridge_namespace_close(int *file)
{
    if (*file >= 0) {
        close(*file);
        *file = -1;
    }
}

enum err bridge_enter(const char *path, int *out_file, struct error *error)
{
    int file = -1;
    int code;
    enum err err = bridge_namespace_open(path, &file, error);

    if (err != ERR_OK) {
        return err;
    }
    if (setns(file, CLONE_NEWNET) != 0) {
        code = errno;
        close(file);
        return error_set(error, err_from_errno(code), "entering %s: %s", path, strerror(code));
    }
    *out_file = file;
    return ERR_OK;
}

void bridge_leave(const struct bridge *bridge, int *file)
{
    if (*file >= 0) {
        /* A thread that cannot come back would set up the wrong network from now on. */
        CHECK(setns(bridge->home, CLONE_NEWNET) == 0);
        bridge_namespace_close(file);
    }
}

bool bridge_has_ipv6(void)
{
    return access("/proc/sys/net/ipv6", F_OK) == 0;
}

bool bridge_sysctl_is(const char *name, char digit)
{
    char path[NETWORK_PATH_MAX];
    char there = '\0';
    int file;

    snprintf(path, sizeof path, "/proc/sys/net/%s", name);
    file = open(path, O_RDONLY | O_CLOEXEC);
    if (file >= 0) {
        (void)!read(file, &there, 1);
        close(file);
    }
    return there == digit;
}

enum err bridge_sysctl(const char *name, const char *value, struct error *error)
{
    char path[NETWORK_PATH_MAX];
    size_t size = strlen(value);
    int file;
    int code = 0;

    snprintf(path, sizeof path, "/proc/sys/net/%s", name);
    file = open(path, O_WRONLY | O_CLOEXEC);
    if (file < 0) {
        return error_set(error, err_from_errno(errno), "%s: %s", path, strerror(errno));
    }
    if (write(file, value, size) != (ssize_t)size) {
        code = errno;
    }
    close(file);
    return code == 0 ? ERR_OK
                     : error_set(error, err_from_errno(code), "%s: %s", path, strerror(code));
}

enum err bridge_ignore_routers(const char *link, struct error *error)
{
    char path[64];

    (void)snprintf(path, sizeof path, "ipv6/conf/%s/accept_ra", link);
    return bridge_sysctl_is(path, '1') || bridge_sysctl_is(path, '2')
               ? bridge_sysctl(path, "0", error)
               : ERR_OK;
}

enum err bridge_sysctl_ensure(
    const char *name, unsigned long value, bool is_minimum, struct error *error)
{
    char path[NETWORK_PATH_MAX];
    char text[32] = "";
    unsigned long found;
    int file;

    (void)snprintf(path, sizeof path, "/proc/sys/net/%s", name);
    file = open(path, O_RDONLY | O_CLOEXEC);
    if (file >= 0) {
        (void)!read(file, text, sizeof text - 1);
        close(file);
    }
    found = strtoul(text, NULL, 10);
    if (text[0] != '\0' && (found == value || (is_minimum && found > value))) {
        return ERR_OK;
    }
    (void)snprintf(text, sizeof text, "%lu", value);
    return bridge_sysctl(name, text, error);
}
