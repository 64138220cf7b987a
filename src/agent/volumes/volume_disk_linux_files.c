/* SPDX-License-Identifier: Apache-2.0 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sodium/utils.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "agent/volumes/volume_disk_linux.h"
#include "base/auto.h"
#include "base/bytes.h"
#include "base/sha256.h"
#include "base/text.h"

#define DATA_LINK "..data"
#define DATA_LINK_NEW "..data_tmp"
#define KEY_NEW "..key_tmp"
#define DATA_NAME_SIZE 36 /* ".." and 32 digits. */

static void close_file(int *file)
{
    if (*file >= 0) {
        close(*file);
        *file = -1;
    }
}

static enum err fail(struct error *error, const char *path)
{
    int code = errno;

    return error_set(error, err_from_errno(code), "%.300s: %s", path, strerror(code));
}

static void hash_more(uint8_t hash[SHA256_SIZE], struct bytes bytes)
{
    uint8_t size[8];
    const struct bytes parts[] = {bytes_of(hash, SHA256_SIZE), bytes_of(size, sizeof size), bytes};

    bytes_put_u64(size, bytes.size);
    sha256_of_parts(parts, 3, hash);
}

/* The name of the folder says all that is in it. */
static void name_content(
    const struct volume_file *files, size_t count, int64_t group, char out_name[DATA_NAME_SIZE])
{
    uint8_t hash[SHA256_SIZE] = {0};
    char rights[64];

    for (size_t i = 0; i < count; i++) {
        int size = snprintf(rights, sizeof rights, "%o %lld", files[i].mode, (long long)group);

        if (files[i].user != 0) {
            size += snprintf(rights + size, sizeof rights - (size_t)size, " %u", files[i].user);
        }
        hash_more(hash, bytes_of_string(files[i].path));
        hash_more(hash, bytes_of(rights, (size_t)size));
        hash_more(hash, files[i].content);
    }
    out_name[0] = out_name[1] = '.';
    sodium_bin2hex(out_name + 2, 2 * 16 + 1, hash, 16);
}

/* A directory inherits the fsGroup with the setgid bit, which stays. */
static bool set_directory_mode(int folder, const char *path)
{
    struct stat about;

    return fstatat(folder, path, &about, 0) == 0 &&
           fchmodat(folder, path, 0755 | (about.st_mode & S_ISGID), 0) == 0;
}

/* Make the folders above `path`, which lies below `folder`. */
static enum err make_folders(int folder, const char *path, struct error *error)
{
    char part[VOLUME_FILE_PATH_MAX + 1];

    for (const char *at = strchr(path, '/'); at != NULL; at = strchr(at + 1, '/')) {
        snprintf(part, sizeof part, "%.*s", (int)(at - path), path);
        if (mkdirat(folder, part, 0755) != 0 && errno != EEXIST) {
            return fail(error, part);
        }
        if (!set_directory_mode(folder, part)) {
            return fail(error, part);
        }
    }
    return ERR_OK;
}

static enum err write_file(
    int folder, const struct volume_file *from, int64_t group, struct error *error)
{
    AUTO(close_file) int file = -1;
    struct bytes rest = from->content;
    uint32_t mode = from->mode;
    enum err err = make_folders(folder, from->path, error);

    if (err != ERR_OK) {
        return err;
    }
    file = openat(folder, from->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (file < 0) {
        return fail(error, from->path);
    }
    while (rest.size > 0) {
        ssize_t size = write(file, rest.base, rest.size);

        if (size < 0) {
            return fail(error, from->path);
        }
        rest = bytes_of(rest.base + size, rest.size - (size_t)size);
    }
    if (from->user != 0 && fchown(file, from->user, (gid_t)-1) != 0) {
        return fail(error, from->path);
    }
    if (group != VOLUME_NO_GROUP) {
        mode |= 0440;
        if (fchown(file, (uid_t)-1, (gid_t)group) != 0) {
            return fail(error, from->path);
        }
    }
    return fchmod(file, mode) == 0 ? ERR_OK : fail(error, from->path);
}

/* Create `link` with the target that leads from `path` in the volume to its current version. */
static int link_to_data(int folder, const char *path, const char *link)
{
    char target[FOLDER_PATH_MAX];
    int size = 0;

    for (const char *at = strchr(path, '/'); at != NULL; at = strchr(at + 1, '/')) {
        size += snprintf(target + size, sizeof target - (size_t)size, "../");
    }
    snprintf(target + size, sizeof target - (size_t)size, DATA_LINK "/%.1024s", path);
    return symlinkat(target, folder, link);
}

/* A reader sees a link through ..data: the first part of each path that is not a directory for a
 * mount point. */
static enum err link_names(
    int folder, const struct volume_file *files, size_t count, struct error *error)
{
    for (size_t i = 0; i < count; i++) {
        const char *path = files[i].path;
        char name[VOLUME_FILE_PATH_MAX + 1];
        struct stat about;
        size_t size = 0;

        do {
            size += 1 + strcspn(path + size + 1, "/");
            snprintf(name, sizeof name, "%.*s", (int)size, path);
        } while (path[size] != '\0' && fstatat(folder, name, &about, AT_SYMLINK_NOFOLLOW) == 0 &&
                 S_ISDIR(about.st_mode));
        if (link_to_data(folder, name, name) != 0 && errno != EEXIST) {
            return fail(error, name);
        }
    }
    return ERR_OK;
}

static bool is_name_wanted(int folder, const char *name)
{
    char path[VOLUMES_PATH_MAX];
    struct stat about;

    snprintf(path, sizeof path, DATA_LINK "/%s", name);
    return fstatat(folder, path, &about, AT_SYMLINK_NOFOLLOW) == 0 || errno != ENOENT;
}

static bool is_link(int folder, const char *name)
{
    struct stat about;

    return fstatat(folder, name, &about, AT_SYMLINK_NOFOLLOW) == 0 && S_ISLNK(about.st_mode);
}

/* Remove links that no file has any more, and older folders. Mount points stay. */
static enum err sweep(const char *path, int folder, const char *data_name, struct error *error)
{
    char child[VOLUMES_PATH_MAX];
    int copy = openat(folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *dir = copy < 0 ? NULL : fdopendir(copy);
    struct dirent *entry;
    enum err err = ERR_OK;

    if (dir == NULL) {
        close_file(&copy);
        return fail(error, path);
    }
    while (err == ERR_OK && (entry = readdir(dir)) != NULL) {
        const char *name = entry->d_name;

        if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0 || strcmp(name, DATA_LINK) == 0 ||
            strcmp(name, data_name) == 0 || is_name_wanted(folder, name)) {
            continue;
        }
        if (strncmp(name, "..", 2) == 0 && strcmp(name, DATA_LINK_NEW) != 0) {
            snprintf(child, sizeof child, "%s/%.255s", path, name);
            err = volume_disk_remove(child, error);
        } else if (is_link(folder, name) && unlinkat(folder, name, 0) != 0) {
            err = fail(error, name);
        }
    }
    closedir(dir);
    return err;
}

static enum err fill(const char *path, int folder, const char *data_name,
    const struct volume_file *files, size_t count, int64_t group, struct error *error)
{
    AUTO(close_file) int data = -1;
    char child[VOLUMES_PATH_MAX];
    enum err err;

    /* What an interrupted attempt left. */
    snprintf(child, sizeof child, "%s/%s", path, data_name);
    err = volume_disk_remove(child, error);
    if (err != ERR_OK) {
        return err;
    }
    if (mkdirat(folder, data_name, 0755) != 0 || !set_directory_mode(folder, data_name)) {
        return fail(error, child);
    }
    data = openat(folder, data_name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (data < 0) {
        return fail(error, child);
    }
    for (size_t i = 0; i < count && err == ERR_OK; i++) {
        err = write_file(data, &files[i], group, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    (void)unlinkat(folder, DATA_LINK_NEW, 0);
    if (symlinkat(data_name, folder, DATA_LINK_NEW) != 0 ||
        renameat(folder, DATA_LINK_NEW, folder, DATA_LINK) != 0) {
        return fail(error, child);
    }
    return ERR_OK;
}

/* The files are not synced, so a power cut can leave their names without their content. */
static bool is_intact(int folder, const struct volume_file *files, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        AUTO(close_file) int file = -1;
        struct bytes rest = files[i].content;
        char path[VOLUMES_PATH_MAX], chunk[4096];
        ssize_t size = -1;

        snprintf(path, sizeof path, DATA_LINK "/%s", files[i].path);
        file = openat(folder, path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
        while (file >= 0 && (size = read(file, chunk, sizeof chunk)) > 0 &&
               (size_t)size <= rest.size && memcmp(chunk, rest.base, (size_t)size) == 0) {
            rest = bytes_of(rest.base + size, rest.size - (size_t)size);
        }
        if (size != 0 || rest.size > 0) {
            return false;
        }
    }
    return true;
}

enum err volume_disk_files(const char *path, const struct volume_file *files, size_t count,
    int64_t group, struct error *error)
{
    AUTO(close_file) int folder = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    char data_name[DATA_NAME_SIZE];
    char present[DATA_NAME_SIZE] = "";
    enum err err = ERR_OK;

    if (folder < 0) {
        return fail(error, path);
    }
    name_content(files, count, group, data_name);
    if (readlinkat(folder, DATA_LINK, present, sizeof present - 1) < 0 ||
        strcmp(present, data_name) != 0 || !is_intact(folder, files, count)) {
        err = fill(path, folder, data_name, files, count, group, error);
    }
    if (err == ERR_OK) {
        err = link_names(folder, files, count, error);
    }
    return err == ERR_OK ? sweep(path, folder, data_name, error) : err;
}

/* Remove the link at `below`, if any. As with the kubelet, a mount point hides the
 * key of that name: behind the link, the next update would remove the mount. */
static enum err remove_link(int folder, const char *below, struct error *error)
{
    return is_link(folder, below) && unlinkat(folder, below, 0) != 0 ? fail(error, below) : ERR_OK;
}

/* Replace the link to the directory `name` with a directory of links to its entries. */
static enum err pin_directory(const char *path, int folder, const char *name, struct error *error)
{
    char from[VOLUMES_PATH_MAX * 2], link[VOLUMES_PATH_MAX];
    struct dirent *entry;
    enum err err;
    DIR *dir;

    snprintf(from, sizeof from, "%s/%s", path, name);
    dir = opendir(from);
    if (dir == NULL) {
        return remove_link(folder, name, error);
    }
    err = folder_remove_at(folder, KEY_NEW, error);
    if (err == ERR_OK) {
        err = make_folders(folder, KEY_NEW "/", error);
    }
    while (err == ERR_OK && (entry = readdir(dir)) != NULL) {
        snprintf(from, sizeof from, "%s/%s", name, entry->d_name);
        snprintf(link, sizeof link, KEY_NEW "/%s", entry->d_name);
        if (link_to_data(folder, from, link) != 0 && errno != EEXIST) { /* "." and ".." exist. */
            err = fail(error, from);
        }
    }
    closedir(dir);
    if (err == ERR_OK &&
        (syscall(SYS_renameat2, folder, KEY_NEW, folder, name, RENAME_EXCHANGE) != 0 ||
            unlinkat(folder, KEY_NEW, 0) != 0)) {
        return fail(error, name);
    }
    return err;
}

/* Keep the parents of a mount point out of the directory that the next update removes. */
static enum err pin_parents(const char *path, int folder, const char *below, struct error *error)
{
    char name[VOLUME_FILE_PATH_MAX + 1];
    enum err err = ERR_OK;

    for (const char *at = strchr(below, '/'); at != NULL && err == ERR_OK;
         at = strchr(at + 1, '/')) {
        snprintf(name, sizeof name, "%.*s", (int)(at - below), below);
        if (is_link(folder, name)) {
            err = pin_directory(path, folder, name, error);
        }
    }
    return err;
}

/* Replace a key's link with its current file, which other containers can still read. Behind the
 * link, the next update would remove a mount on that file. */
static enum err pin_key(int folder, const char *name, struct error *error)
{
    (void)unlinkat(folder, KEY_NEW, 0);
    if (linkat(folder, name, folder, KEY_NEW, AT_SYMLINK_FOLLOW) != 0 ||
        renameat(folder, KEY_NEW, folder, name) != 0) {
        return fail(error, name);
    }
    return ERR_OK;
}

enum err volume_disk_mount_point(
    const char *path, const char *below, const char *source, struct error *error)
{
    AUTO(close_file) int folder = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    char point[VOLUME_FILE_PATH_MAX + 1];
    struct stat about;
    bool is_file;
    enum err err;

    if (folder < 0) {
        return fail(error, path);
    }
    is_file = source != NULL && stat(source, &about) == 0 && !S_ISDIR(about.st_mode);
    if (snprintf(point, sizeof point, "%s/", below) >= (int)sizeof point || point[0] == '/' ||
        strncmp(point, "..", 2) == 0 || strstr(point, "/../") != NULL) {
        return error_set(error, ERR_INVALID, "\"%.200s\" is not a valid path in a volume", below);
    }
    err = pin_parents(path, folder, below, error);
    if (err != ERR_OK) {
        return err;
    }
    if (is_file && faccessat(folder, below, F_OK, 0) == 0) {
        return is_link(folder, below) ? pin_key(folder, below, error) : ERR_OK;
    }
    err = remove_link(folder, below, error);
    if (err == ERR_OK) {
        err = make_folders(folder, is_file ? below : point, error);
    }
    if (err == ERR_OK && is_file && mknodat(folder, below, S_IFREG | 0644, 0) != 0 &&
        errno != EEXIST) {
        return fail(error, below);
    }
    return err;
}
