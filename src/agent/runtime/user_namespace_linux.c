/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/user_namespace_linux.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/nsfs.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/runtime/command_linux.h"
#include "agent/runtime/namespaces_linux.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"

enum { MAP_SIZE_MAX = 4096, TRAVERSE_ALL = 0711, TRAVERSE_GROUP = 0710 };

/* -- A child process in new namespaces --------------------------------------------------------- */

/* A helper process, needed because the multithreaded agent cannot enter a user namespace. */
struct child {
    int pid;
    int channel;
};

static void child_deinit(struct child *child)
{
    if (child->pid > 0) {
        (void)kill(child->pid, SIGKILL);
        (void)command_wait(child->pid);
    }
    folder_close(&child->channel);
}

/* The child joins `user` unless that is -1, creates the namespaces `flags`, and waits. */
static enum err child_start(
    struct child *child, int user, int flags, const char *hostname, struct error *error)
{
    int ends[2], code = 0;

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
        return folder_fail(error, "socketpair for", "a user namespace");
    }
    child->channel = ends[0];
    child->pid = fork();
    if (child->pid == 0) {
        close(ends[0]);
        if ((user >= 0 && setns(user, CLONE_NEWUSER) != 0) || unshare(flags) != 0 ||
            (hostname != NULL && sethostname(hostname, strlen(hostname)) != 0)) {
            code = errno;
        }
        (void)!write(ends[1], &code, sizeof code);
        (void)!read(ends[1], &code, sizeof code);
        _exit(0);
    }
    code = errno;
    close(ends[1]);
    if (child->pid > 0 && read(child->channel, &code, sizeof code) != (ssize_t)sizeof code) {
        code = EIO;
    }
    errno = code;
    return code == 0 ? ERR_OK : folder_fail(error, "create", "a user namespace");
}

enum err user_namespace_pin_network(const char *path, struct error *error)
{
    AUTO(child_deinit) struct child child = {.channel = -1};

    TRY(child_start(&child, -1, CLONE_NEWUSER | CLONE_NEWNET, NULL, error));
    return namespaces_pin_of(child.pid, "net", path, error);
}

/* -- Ranges ------------------------------------------------------------------------------------ */

struct range_search {
    const char *ranges, *pod_uid;
    uint32_t first_id;
};

static void check_range(void *data, const char *name)
{
    struct range_search *search = data;
    char path[FOLDER_PATH_MAX], owner[64];
    struct error ignored;
    uint64_t number;
    ssize_t size = folder_path(path, &ignored, "%s/%s", search->ranges, name) == ERR_OK
                       ? readlink(path, owner, sizeof owner)
                       : -1;

    if (size > 0 && text_is(bytes_of(owner, (size_t)size), search->pod_uid) &&
        text_read_uint(bytes_of_string(name), &number) && number < USER_NAMESPACE_RANGES) {
        search->first_id = USER_NAMESPACE_FIRST_ID + (uint32_t)number * USER_NAMESPACE_IDS;
    }
}

uint32_t user_namespace_first_id(const char *ranges, const char *pod_uid)
{
    struct range_search search = {ranges, pod_uid, 0};
    struct error ignored;

    return folder_list(ranges, check_range, &search, &ignored) == ERR_OK ? search.first_id : 0;
}

static uint32_t number_of(uint32_t first_id)
{
    return (first_id - USER_NAMESPACE_FIRST_ID) / USER_NAMESPACE_IDS;
}

/* Reserve the ID range `number` atomically, by creating a symbolic link to the pod's UID. Fails
 * with ERR_EXISTS if the range is taken. */
static enum err take_range(
    const struct user_namespace_pod *pod, uint32_t number, struct error *error)
{
    char path[FOLDER_PATH_MAX];

    TRY(folder_path(path, error, "%s/%u", pod->ranges, number));
    if (symlink(pod->pod_uid, path) == 0) {
        return ERR_OK;
    }
    return errno == EEXIST ? ERR_EXISTS : folder_fail(error, "create", path);
}

/* Reserve a free ID range. The search starts at a hash of the pod's UID, so that a freed range is
 * rarely reused at once. */
static enum err take_any_range(const struct user_namespace_pod *pod, struct error *error)
{
    enum err err = ERR_EXISTS;
    uint32_t hash = 0;

    for (const char *at = pod->pod_uid; *at != '\0'; at++) {
        hash = (hash * 31 + (unsigned char)*at) % USER_NAMESPACE_RANGES;
    }
    for (uint32_t i = 0; i < USER_NAMESPACE_RANGES && err == ERR_EXISTS; i++) {
        err = take_range(pod, (hash + i) % USER_NAMESPACE_RANGES, error);
    }
    return err == ERR_EXISTS ? error_set(error, ERR_TOO_MANY,
                                   "all %u ranges of user IDs are in use", USER_NAMESPACE_RANGES)
                             : err;
}

enum err user_namespace_release(const char *ranges, const char *pod_uid, struct error *error)
{
    uint32_t first_id = user_namespace_first_id(ranges, pod_uid);
    char path[FOLDER_PATH_MAX];

    TRY(folder_path(path, error, "%s/%u", ranges, number_of(first_id)));
    return first_id == 0 || unlink(path) == 0 ? ERR_OK : folder_fail(error, "remove", path);
}

/* -- The sandbox ------------------------------------------------------------------------------- */

/* Returns the host ID that ID 0 maps to in "uid_map" or "gid_map", or 0 if the map is not written
 * yet. */
static uint32_t read_map(int pid, const char *name)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = MAP_SIZE_MAX};
    struct error ignored;
    char path[64], *rest;

    (void)snprintf(path, sizeof path, "/proc/%d/%s", pid, name);
    if (folder_read(path, &text, &ignored) != ERR_OK || buffer_append(&text, "", 1) != ERR_OK) {
        return 0;
    }
    (void)strtoul((const char *)text.base, &rest, 10);
    return (uint32_t)strtoul(rest, NULL, 10);
}

/* Write the process's uid_map or gid_map. The kernel allows only one write, so an existing map is
 * compared with `first_id` instead. */
static enum err write_map(int pid, const char *name, uint32_t first_id, struct error *error)
{
    AUTO(folder_close) int file = -1;
    uint32_t mapped = read_map(pid, name);
    char path[64], line[64];

    if (mapped != 0) {
        return mapped == first_id ? ERR_OK
                                  : error_set(error, ERR_CONFLICT,
                                        "the pod's range of user IDs was given to another pod");
    }
    (void)snprintf(path, sizeof path, "/proc/%d/%s", pid, name);
    (void)snprintf(line, sizeof line, "0 %u %u\n", first_id, USER_NAMESPACE_IDS);
    file = open(path, O_WRONLY | O_CLOEXEC);
    return file >= 0 && folder_write_all(file, bytes_of_string(line)) == ERR_OK
               ? ERR_OK
               : folder_fail(error, "write", path);
}

/* Reserve an ID range for the pod and map it in the user namespace of `pid`. If an earlier sandbox
 * of the pod has already mapped the namespace, the same range is used. */
static enum err map_ids(const struct user_namespace_pod *pod, int pid, struct error *error)
{
    uint32_t mapped = read_map(pid, "uid_map");
    uint32_t first_id = user_namespace_first_id(pod->ranges, pod->pod_uid);
    enum err err = ERR_OK;

    if (first_id == 0) {
        err = mapped != 0 ? take_range(pod, number_of(mapped), error) : take_any_range(pod, error);
        first_id = user_namespace_first_id(pod->ranges, pod->pod_uid);
    }
    if (err != ERR_OK && err != ERR_EXISTS) {
        return err;
    }
    if (first_id == 0) {
        return error_set(error, ERR_CONFLICT, "cannot reserve the pod's range of user IDs");
    }
    TRY(write_map(pid, "uid_map", first_id, error));
    return write_map(pid, "gid_map", first_id, error);
}

enum err user_namespace_set_up(const struct user_namespace_pod *pod, struct error *error)
{
    const char *const pins[][2] = {{"uts", pod->uts}, {"ipc", pod->ipc}, {"user", pod->user}};
    AUTO(child_deinit) struct child child = {.channel = -1};
    AUTO(folder_close) int network = -1;
    AUTO(folder_close) int user = -1;

    /* The user namespace is pinned last, so if it is pinned, setup is complete. */
    if (namespaces_is_pinned(pod->user)) {
        return ERR_OK;
    }
    network = open(pod->netns, O_RDONLY | O_CLOEXEC);
    user = network < 0 ? -1 : ioctl(network, NS_GET_USERNS);
    if (user < 0) {
        return folder_fail(error, "find the user namespace of", pod->netns);
    }
    TRY(child_start(&child, user, CLONE_NEWUTS | CLONE_NEWIPC, pod->hostname, error));
    TRY(map_ids(pod, child.pid, error));
    for (size_t i = 0; i < sizeof pins / sizeof pins[0]; i++) {
        TRY(namespaces_pin_of(child.pid, pins[i][0], pins[i][1], error));
    }
    return ERR_OK;
}

/* -- Mounts of a container --------------------------------------------------------------------- */

static enum err make_directory(const char *path, mode_t mode, gid_t group, struct error *error)
{
    return (mkdir(path, mode) == 0 || errno == EEXIST) && chown(path, 0, group) == 0 &&
                   chmod(path, mode) == 0
               ? ERR_OK
               : folder_fail(error, "create", path);
}

enum err user_namespace_add_container(
    const char *id, const char *user, uint32_t first_id, struct error *error)
{
    char path[FOLDER_PATH_MAX];

    TRY(make_directory(USER_NAMESPACE_MOUNTS, TRAVERSE_ALL, 0, error));
    TRY(folder_path(path, error, USER_NAMESPACE_MOUNTS "/%s", id));
    TRY(make_directory(path, TRAVERSE_GROUP, first_id, error));
    return user_namespace_mount(id, user, "user", USER_NAMESPACE_AS_IT_IS, path, error);
}

uint32_t user_namespace_container_root(const char *id)
{
    char path[FOLDER_PATH_MAX];
    struct error ignored;
    struct stat status;

    return folder_path(path, &ignored, USER_NAMESPACE_MOUNTS "/%s", id) == ERR_OK &&
                   stat(path, &status) == 0
               ? status.st_gid
               : 0;
}

static bool make_mount_point(int tree, const char *path)
{
    struct stat status;

    return fstat(tree, &status) == 0 &&
           ((S_ISDIR(status.st_mode) ? mkdir(path, S_IRWXU) : mknod(path, S_IFREG, 0)) == 0 ||
               errno == EEXIST);
}

enum err user_namespace_mount(const char *id, const char *source, const char *name,
    enum user_namespace_mapping mapping, char out_path[FOLDER_PATH_MAX], struct error *error)
{
    /* With shared propagation, removing this mount would also unmount the source's submounts. */
    struct mount_attr attributes = {.propagation = MS_SLAVE};
    AUTO(folder_close) int user = -1;
    AUTO(folder_close)
    int tree = open_tree(AT_FDCWD, source, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_RECURSIVE);

    TRY(tree < 0 ? folder_fail(error, "open", source)
                 : folder_path(out_path, error, USER_NAMESPACE_MOUNTS "/%s/user", id));
    if (mapping == USER_NAMESPACE_MAPPED) {
        user = open(out_path, O_RDONLY | O_CLOEXEC);
        attributes.attr_set = MOUNT_ATTR_IDMAP;
        attributes.userns_fd = (uint64_t)user;
    }
    if (mount_setattr(tree, "", AT_EMPTY_PATH | AT_RECURSIVE, &attributes, sizeof attributes) !=
        0) {
        return error_set(error, ERR_UNSUPPORTED,
            "hostUsers: false needs ID-mapped mounts, which fail for %.300s: %s", source,
            strerrordesc_np(errno));
    }
    TRY(folder_path(out_path, error, USER_NAMESPACE_MOUNTS "/%s/%s", id, name));
    if (!make_mount_point(tree, out_path) ||
        move_mount(tree, "", AT_FDCWD, out_path, MOVE_MOUNT_F_EMPTY_PATH) != 0) {
        return folder_fail(error, "mount", out_path);
    }
    return ERR_OK;
}

struct removal {
    const char *directory;
    struct error *error;
    enum err err;
};

static void remove_mount(void *data, const char *name)
{
    struct removal *removal = data;
    char path[FOLDER_PATH_MAX];

    if (removal->err == ERR_OK) {
        removal->err = folder_path(path, removal->error, "%s/%s", removal->directory, name);
    }
    if (removal->err == ERR_OK) {
        removal->err = namespaces_unmount(path, removal->error);
    }
    if (removal->err == ERR_OK && remove(path) != 0) {
        removal->err = folder_fail(removal->error, "remove", path);
    }
}

enum err user_namespace_remove_container(const char *id, struct error *error)
{
    char path[FOLDER_PATH_MAX];
    struct removal removal = {.directory = path, .error = error};

    TRY(folder_path(path, error, USER_NAMESPACE_MOUNTS "/%s", id));
    if (!folder_has(path)) {
        return ERR_OK;
    }
    TRY(folder_list(path, remove_mount, &removal, error));
    TRY(removal.err);
    return rmdir(path) == 0 ? ERR_OK : folder_fail(error, "remove", path);
}
