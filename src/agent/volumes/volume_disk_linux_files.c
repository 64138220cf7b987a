/* SPDX-License-Identifier: Apache-2.0 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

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

/* The name of the folder says all that is in it, so equal content is seen without reading it. */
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
    for (int i = 0; i < 16; i++) {
        snprintf(&out_name[2 + 2 * i], 3, "%02x", hash[i]);
    }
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
        if (fchmodat(folder, part, 0755, 0) != 0) {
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

/* The first part of each path is what a reader sees: a link through ..data. */
static enum err link_names(
    int folder, const struct volume_file *files, size_t count, struct error *error)
{
    for (size_t i = 0; i < count; i++) {
        char name[VOLUME_FILE_PATH_MAX + 1];
        char target[VOLUME_FILE_PATH_MAX + 16];

        snprintf(name, sizeof name, "%.*s", (int)strcspn(files[i].path, "/"), files[i].path);
        snprintf(target, sizeof target, DATA_LINK "/%s", name);
        if (symlinkat(target, folder, name) != 0 && errno != EEXIST) {
            return fail(error, name);
        }
    }
    return ERR_OK;
}

static bool is_name_wanted(const char *name, const struct volume_file *files, size_t count)
{
    size_t size = strlen(name);

    for (size_t i = 0; i < count; i++) {
        if (strcspn(files[i].path, "/") == size && memcmp(files[i].path, name, size) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_link(int folder, const char *name)
{
    struct stat about;

    return fstatat(folder, name, &about, AT_SYMLINK_NOFOLLOW) == 0 && S_ISLNK(about.st_mode);
}

/* Remove links that no file has any more, and older folders. Mount points stay. */
static enum err sweep(const char *path, int folder, const char *data_name,
    const struct volume_file *files, size_t count, struct error *error)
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
            strcmp(name, data_name) == 0 || is_name_wanted(name, files, count)) {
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
    if (mkdirat(folder, data_name, 0755) != 0 || fchmodat(folder, data_name, 0755, 0) != 0) {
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
        strcmp(present, data_name) != 0) {
        err = fill(path, folder, data_name, files, count, group, error);
    }
    if (err == ERR_OK) {
        err = link_names(folder, files, count, error);
    }
    return err == ERR_OK ? sweep(path, folder, data_name, files, count, error) : err;
}

/* Remove the link that `below` starts with. As with the kubelet, a mount point hides the
 * key of that name: behind the link, the next update would remove the mount. */
static enum err remove_link(int folder, const char *below, struct error *error)
{
    char name[VOLUME_FILE_PATH_MAX + 1];

    snprintf(name, sizeof name, "%.*s", (int)strcspn(below, "/"), below);
    return is_link(folder, name) && unlinkat(folder, name, 0) != 0 ? fail(error, name) : ERR_OK;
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
