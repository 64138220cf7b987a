/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/volume_disk_linux.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "agent/host/openat2_linux.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"

static void close_file(int *file)
{
    if (*file >= 0) {
        close(*file);
        *file = -1;
    }
}

__attribute__((format(printf, 2, 3))) static enum err fail_errno(
    struct error *error, const char *format, ...)
{
    char what[ERROR_TEXT_MAX];
    int code = errno;
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(what, sizeof what, format, arguments);
    va_end(arguments);
    return error_set(error, err_from_errno(code), "%.400s: %s", what, strerror(code));
}

/* -- Folders ----------------------------------------------------------------------------------- */

/* Permission bits as they shall be, whatever the umask; with a group its members get what the
 * owner has, and files made inside belong to it as well. */
static enum err set_rights(int file, uint32_t mode, int64_t group, struct error *error)
{
    if (group != VOLUME_NO_GROUP) {
        mode |= 02000 | (mode & 0700) >> 3;
        if (fchown(file, (uid_t)-1, (gid_t)group) != 0) {
            return fail_errno(error, "changing the group of a volume to %lld", (long long)group);
        }
    }
    return fchmod(file, mode) == 0 ? ERR_OK
                                   : fail_errno(error, "setting the permissions of a volume");
}

static enum err open_folder(const char *path, int *out_file, struct error *error)
{
    *out_file = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return *out_file >= 0 ? ERR_OK : fail_errno(error, "%s", path);
}

enum err volume_disk_folder(const char *path, uint32_t mode, int64_t group, struct error *error)
{
    AUTO(close_file) int file = -1;
    enum err err;

    if (mkdir(path, 0700) != 0) {
        return errno == EEXIST ? ERR_OK : fail_errno(error, "%s", path);
    }
    err = open_folder(path, &file, error);
    return err == ERR_OK ? set_rights(file, mode, group, error) : err;
}

bool volume_disk_is_separate(const char *parent, const char *name)
{
    char path[VOLUMES_PATH_MAX];
    struct stat inside, outside;

    return (size_t)snprintf(path, sizeof path, "%s/%s", parent, name) < sizeof path &&
           stat(path, &inside) == 0 && stat(parent, &outside) == 0 &&
           inside.st_dev != outside.st_dev;
}

enum err volume_disk_memory(
    const char *path, uint64_t size_max, uint32_t mode, int64_t group, struct error *error)
{
    AUTO(close_file) int file = -1;
    struct statfs about;
    char options[64] = "noswap,";
    enum err err = volume_disk_folder(path, 0700, VOLUME_NO_GROUP, error);

    if (err != ERR_OK) {
        return err;
    }
    if (statfs(path, &about) == 0 && about.f_type == TMPFS_MAGIC) {
        /* Where the whole data folder is in memory that does not tell a mount. */
        struct stat inside;
        struct stat outside;
        char parent[VOLUMES_PATH_MAX];

        snprintf(parent, sizeof parent, "%s/..", path);
        if (stat(path, &inside) == 0 && stat(parent, &outside) == 0 &&
            inside.st_dev != outside.st_dev) {
            return ERR_OK;
        }
    }
    if (size_max > 0) {
        snprintf(options, sizeof options, "noswap,size=%llu", (unsigned long long)size_max);
    }
    /* noswap needs Linux 6.4. */
    if (mount("tmpfs", path, "tmpfs", 0, options) != 0 &&
        mount("tmpfs", path, "tmpfs", 0, options + strlen("noswap,")) != 0) {
        return fail_errno(error, "mounting tmpfs at %s", path);
    }
    err = open_folder(path, &file, error);
    return err == ERR_OK ? set_rights(file, mode, group, error) : err;
}

enum err volume_disk_huge_pages(const char *path, int64_t page_size, uint64_t size_max,
    uint32_t mode, int64_t group, struct error *error)
{
    AUTO(close_file) int file = -1;
    struct statfs about;
    char options[96];
    int size = snprintf(options, sizeof options, "mode=0700,pagesize=%lld", (long long)page_size);
    enum err err = volume_disk_folder(path, 0700, VOLUME_NO_GROUP, error);

    if (err != ERR_OK || (statfs(path, &about) == 0 && about.f_type == HUGETLBFS_MAGIC)) {
        return err;
    }
    if (size_max > 0) {
        (void)snprintf(options + size, sizeof options - (size_t)size, ",size=%llu",
            (unsigned long long)size_max);
    }
    if (mount("hugetlbfs", path, "hugetlbfs", MS_NOSUID | MS_NODEV, options) != 0) {
        return fail_errno(error, "mounting hugetlbfs at %s", path);
    }
    err = open_folder(path, &file, error);
    return err == ERR_OK ? set_rights(file, mode, group, error) : err;
}

/* -- Paths of the host ------------------------------------------------------------------------- */

static enum err make_host_path(const char *path, bool is_folder, struct error *error)
{
    AUTO(close_file) int file = -1;

    if (is_folder) {
        char part[VOLUMES_PATH_MAX];

        for (const char *at = path; at != NULL;) {
            at = strchr(at + 1, '/');
            snprintf(part, sizeof part, "%.*s",
                (int)(at == NULL ? (ptrdiff_t)strlen(path) : at - path), path);
            if (mkdir(part, 0755) != 0 && errno != EEXIST) {
                return fail_errno(error, "%s", part);
            }
        }
        return ERR_OK;
    }
    file = open(path, O_RDONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK, 0644);
    return file >= 0 ? ERR_OK : fail_errno(error, "%s", path);
}

enum err volume_disk_host_path(const char *path, const char *type, struct error *error)
{
    static const struct {
        const char *type;
        mode_t mode;
        const char *text;
        bool is_made;
    } types[] = {
        {"Directory", S_IFDIR, "a directory", false},
        {"DirectoryOrCreate", S_IFDIR, "a directory", true},
        {"File", S_IFREG, "a file", false},
        {"FileOrCreate", S_IFREG, "a file", true},
        {"Socket", S_IFSOCK, "a socket file", false},
        {"CharDevice", S_IFCHR, "a character device", false},
        {"BlockDevice", S_IFBLK, "a block device", false},
    };
    struct stat about;

    if (strlen(path) >= VOLUMES_PATH_MAX) {
        return error_set(error, ERR_TOO_BIG, "the hostPath is too long");
    }
    /* Without a type nothing is checked; what is missing becomes a folder, as with a bind mount of
     * container runtimes. */
    if (type[0] == '\0') {
        return stat(path, &about) == 0 ? ERR_OK : make_host_path(path, true, error);
    }
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        if (strcmp(types[i].type, type) != 0) {
            continue;
        }
        if (stat(path, &about) != 0 && errno == ENOENT && types[i].is_made) {
            return make_host_path(path, types[i].mode == S_IFDIR, error);
        }
        if (stat(path, &about) == 0 && (about.st_mode & S_IFMT) == types[i].mode) {
            return ERR_OK;
        }
        return error_set(
            error, ERR_CONFLICT, "hostPath type check failed: %s is not %s", path, types[i].text);
    }
    return error_set(error, ERR_UNSUPPORTED, "hostPath type \"%.64s\" is not supported", type);
}

/* -- Paths inside a volume --------------------------------------------------------------------- */

/* Without O_DIRECTORY in the flags a file is as good. */
static int open_inside(int root, const char *path, uint64_t flags)
{
    struct open_how how = {
        .flags = flags | O_CLOEXEC, .resolve = RESOLVE_BENEATH | RESOLVE_NO_MAGICLINKS};

    return openat2_retrying(root, path, &how);
}

/* Who may write to the volume may write to a folder that is made in it, too. */
static int make_inside(int root, int parent, const char *name)
{
    AUTO(close_file) int made = -1;
    struct stat about;

    if (fstat(root, &about) != 0 || mkdirat(parent, name, 0750) != 0) {
        return errno == EEXIST ? 0 : -1;
    }
    /* A running container may have replaced it with a link to a file of the host. */
    made = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return made < 0 ? -1 : fchmod(made, about.st_mode & 07777);
}

/* What `path` names, made of folders where it is missing. */
static int open_or_make_inside(int root, const char *path)
{
    char part[VOLUMES_PATH_MAX];
    AUTO(close_file) int parent = dup(root);
    int file = open_inside(root, path, O_PATH);

    for (const char *at = path; file < 0 && errno == ENOENT && at != NULL && parent >= 0;) {
        const char *name = at == path ? at : at + 1;
        int next;

        at = strchr(name, '/');
        snprintf(
            part, sizeof part, "%.*s", at == NULL ? (int)strlen(path) : (int)(at - path), path);
        next = open_inside(root, part, O_PATH);
        if (next < 0 && errno == ENOENT) {
            char last[256];

            snprintf(
                last, sizeof last, "%.*s", at == NULL ? (int)strlen(name) : (int)(at - name), name);
            if (make_inside(root, parent, last) != 0) {
                return -1;
            }
            next = open_inside(root, part, O_PATH);
        }
        close_file(&parent);
        parent = next;
        if (at == NULL) {
            parent = -1;
            return next;
        }
        errno = next < 0 ? errno : ENOENT;
    }
    return file;
}

static enum err make_target(const char *target, bool is_folder, struct error *error)
{
    AUTO(close_file) int file = -1;
    struct stat about;

    /* Unless the mount is private, the mounts inside it are also unmounted at its source. */
    do {
        (void)mount(NULL, target, NULL, MS_REC | MS_PRIVATE, NULL);
    } while (umount2(target, MNT_DETACH | UMOUNT_NOFOLLOW) == 0);
    if (lstat(target, &about) == 0 && S_ISDIR(about.st_mode) != is_folder) {
        if ((S_ISDIR(about.st_mode) ? rmdir(target) : unlink(target)) != 0) {
            return fail_errno(error, "%s", target);
        }
    }
    if (is_folder) {
        return mkdir(target, 0700) == 0 || errno == EEXIST ? ERR_OK
                                                           : fail_errno(error, "%s", target);
    }
    file = open(target, O_RDONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    return file >= 0 ? ERR_OK : fail_errno(error, "%s", target);
}

enum err volume_disk_sub_path(
    const char *root, const char *sub_path, const char *target, struct error *error)
{
    AUTO(close_file) int root_file = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    AUTO(close_file) int file = -1;
    struct stat about;
    char source[64];
    enum err err;

    if (root_file < 0) {
        return fail_errno(error, "%s", root);
    }
    if (sub_path[0] == '/' || strlen(sub_path) >= VOLUMES_PATH_MAX) {
        return error_set(error, ERR_INVALID, "subPath \"%.200s\" is not relative", sub_path);
    }
    file = open_or_make_inside(root_file, sub_path);
    if (file < 0 && (errno == EXDEV || errno == ELOOP)) {
        return error_set(
            error, ERR_FORBIDDEN, "subPath \"%.200s\" points outside its volume", sub_path);
    }
    if (file < 0 || fstat(file, &about) != 0) {
        return fail_errno(error, "subPath \"%.200s\"", sub_path);
    }
    err = make_target(target, S_ISDIR(about.st_mode), error);
    if (err != ERR_OK) {
        return err;
    }
    /* The descriptor names what was checked, whatever stands at the path by now. */
    snprintf(source, sizeof source, "/proc/self/fd/%d", file);
    return mount(source, target, NULL, MS_BIND | MS_REC, NULL) == 0
               ? ERR_OK
               : fail_errno(error, "mounting subPath \"%.200s\"", sub_path);
}
