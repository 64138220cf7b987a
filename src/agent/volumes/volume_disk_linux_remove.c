/* SPDX-License-Identifier: Apache-2.0 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/host/openat2_linux.h"
#include "agent/images/folder_linux.h"
#include "agent/volumes/volume_disk_linux.h"
#include "base/auto.h"
#include "base/check.h"

#define DEPTH_MAX 32 /* Folders open at a time; what lies deeper is moved up first. */

static enum err fail(struct error *error, const char *path)
{
    int code = errno;

    return error_set(error, err_from_errno(code), "removing %.300s: %s", path, strerror(code));
}

/* -- Mounts ------------------------------------------------------------------------------------ */

/* /proc/self/mountinfo writes blanks and backslashes as three octal digits (proc(5)). */
static void unescape(char *text)
{
    char *to = text;

    for (const char *from = text; *from != '\0'; to++) {
        if (from[0] == '\\' && from[1] >= '0' && from[1] <= '3' && from[2] != '\0' &&
            from[3] != '\0') {
            *to = (char)((from[1] - '0') << 6 | (from[2] - '0') << 3 | (from[3] - '0'));
            from += 4;
        } else {
            *to = *from++;
        }
    }
    *to = '\0';
}

/* Reads a mountinfo file. */
struct mounts {
    FILE *file; /* NULL: there are no mounts. */
    char *line;
    size_t line_size;
    char device[32];
    char root[PATH_MAX]; /* What is mounted, as a path inside the device's file system. */
    char place[PATH_MAX];
};

static void mounts_close(struct mounts *mounts)
{
    if (mounts->file != NULL) {
        (void)fclose(mounts->file);
    }
    free(mounts->line);
}

static bool mounts_next(struct mounts *mounts)
{
    while (mounts->file != NULL && getline(&mounts->line, &mounts->line_size, mounts->file) > 0) {
        /* Two scans, because the root may be longer than its buffer. */
        if (sscanf(mounts->line, "%*s %*s %31s %4095s", mounts->device, mounts->root) == 2 &&
            sscanf(mounts->line, "%*s %*s %*s %*s %4095s", mounts->place) == 1) {
            unescape(mounts->root);
            unescape(mounts->place);
            return true;
        }
    }
    return false;
}

/* The rest of `path` if it is at or below `directory`, or else NULL. */
static const char *path_below(const char *path, const char *directory)
{
    size_t size = strcmp(directory, "/") == 0 ? 0 : strlen(directory);

    return strncmp(path, directory, size) == 0 && (path[size] == '/' || path[size] == '\0')
               ? path + size
               : NULL;
}

/* The last mount at or below `path` whose line has `mark`: false where there is none. Later lines
 * lie on earlier ones. */
static bool find_mount(const char *path, const char *mark, char out_mount[VOLUMES_PATH_MAX * 4])
{
    AUTO(mounts_close) struct mounts mounts = {.file = fopen("/proc/self/mountinfo", "re")};
    bool is_found = false;

    while (mounts_next(&mounts)) {
        if (strstr(mounts.line, mark) != NULL && path_below(mounts.place, path) != NULL) {
            memcpy(out_mount, mounts.place, strlen(mounts.place) + 1);
            is_found = true;
        }
    }
    return is_found;
}

/* A directory as the mountinfo of every mount namespace names it. */
struct mount_search {
    char device[32];
    char root[2 * PATH_MAX];
    struct error *error;
    bool is_found;
};

static bool locate(const char *real_path, struct mount_search *search)
{
    AUTO(mounts_close) struct mounts mounts = {.file = fopen("/proc/self/mountinfo", "re")};
    size_t longest = 0;

    while (mounts_next(&mounts)) {
        const char *rest = path_below(real_path, mounts.place);

        /* A file system that is mounted on the directory itself is never erased. */
        if (rest != NULL && rest[0] != '\0' && strlen(mounts.place) >= longest) {
            longest = strlen(mounts.place);
            memcpy(search->device, mounts.device, sizeof search->device);
            (void)snprintf(search->root, sizeof search->root, "%s%s",
                strcmp(mounts.root, "/") == 0 ? "" : mounts.root, rest);
        }
    }
    return longest > 0;
}

static void search_process(void *data, const char *pid)
{
    struct mount_search *search = data;
    AUTO(mounts_close) struct mounts mounts = {0};
    char path[64];

    if (search->is_found || pid[0] < '1' || pid[0] > '9') {
        return;
    }
    (void)snprintf(path, sizeof path, "/proc/%.16s/mountinfo", pid);
    mounts.file = fopen(path, "re"); /* It fails if the process has ended. */
    while (!search->is_found && mounts_next(&mounts)) {
        if (strcmp(mounts.device, search->device) == 0 &&
            path_below(mounts.root, search->root) != NULL &&
            strstr(mounts.root, "//deleted") == NULL) {
            search->is_found = true;
            (void)error_set(search->error, ERR_CONFLICT,
                "the directory is in use: process %.16s has it mounted at %.200s", pid,
                mounts.place);
        }
    }
}

enum err volume_disk_check_erasable(const char *path, struct error *error)
{
    struct mount_search search = {.error = error};
    char real[PATH_MAX];
    struct stat about;
    enum err err;

    if (realpath(path, real) == NULL) {
        return errno == ENOENT ? ERR_OK : fail(error, path);
    }
    if (lstat(path, &about) == 0 && S_ISLNK(about.st_mode)) {
        return error_set(error, ERR_CONFLICT,
            "the directory is a symbolic link to %.200s; erase that data yourself, "
            "and replace the link with an empty directory",
            real);
    }
    if (!locate(real, &search)) {
        return error_set(error, ERR_IO, "/proc/self/mountinfo has no mount for %.300s", real);
    }
    err = folder_list("/proc", search_process, &search, error);
    if (err != ERR_OK) {
        return err;
    }
    return search.is_found ? ERR_CONFLICT : volume_disk_check_not_open(real, error);
}

bool volume_disk_is_mount(const char *path)
{
    struct open_how how = {.flags = O_PATH | O_NOFOLLOW | O_CLOEXEC, .resolve = RESOLVE_NO_XDEV};
    const char *name = strrchr(path, '/');
    char parent[VOLUMES_PATH_MAX];
    int folder, file, code;

    if (name == NULL || name[1] == '\0' || (size_t)(name - path) >= sizeof parent) {
        return false;
    }
    snprintf(parent, sizeof parent, "%.*s", (int)(name - path), path);
    folder = open(parent, O_PATH | O_DIRECTORY | O_CLOEXEC);
    file = folder < 0 ? -1 : openat2_retrying(folder, name + 1, &how);
    code = errno;
    if (file >= 0) {
        close(file);
    }
    if (folder >= 0) {
        close(folder);
    }
    return folder >= 0 && file < 0 && code == EXDEV;
}

bool volume_disk_has_nfs(const char *path)
{
    char place[VOLUMES_PATH_MAX * 4], real[PATH_MAX];

    return realpath(path, real) != NULL && find_mount(real, " - nfs", place);
}

/* A recursive bind mount shares unmounts with its source, so unmounting `place` would also unmount
 * the host's own file system there. Make the outermost mount between `real` and `place` private. */
static enum err isolate(const char *real, char *place, bool *is_nested, struct error *error)
{
    for (char *end = strchr(place + strlen(real), '/'); end != NULL; end = strchr(end + 1, '/')) {
        int result;

        *end = '\0';
        result = mount(NULL, place, NULL, MS_REC | MS_PRIVATE, NULL);
        *end = '/';
        if (result == 0) {
            *is_nested = true;
            return ERR_OK;
        }
        if (errno != EINVAL) { /* EINVAL: it is no mount point. */
            return fail(error, place);
        }
    }
    return ERR_OK;
}

/* Sets `is_nested` if a mount had others inside it. */
static enum err unmount_below(const char *real, bool *is_nested, struct error *error)
{
    char place[VOLUMES_PATH_MAX * 4];

    while (find_mount(real, "", place)) {
        enum err err = isolate(real, place, is_nested, error);

        if (err != ERR_OK) {
            return err;
        }
        if (umount2(place, MNT_DETACH | UMOUNT_NOFOLLOW) != 0) {
            return fail(error, place);
        }
    }
    return ERR_OK;
}

static bool is_same_file(const char *a, const char *b)
{
    struct stat first, second;

    return stat(a, &first) == 0 && stat(b, &second) == 0 && first.st_dev == second.st_dev &&
           first.st_ino == second.st_ino;
}

/* If a parent directory is bind-mounted elsewhere, `real` has further paths. The copies of an
 * isolated mount stay there, and would keep its mount point busy. */
static enum err unmount_copies(const char *real, struct error *error)
{
    AUTO(mounts_close) struct mounts mounts = {0};
    struct mount_search search = {0};
    char other[PATH_MAX];
    bool ignored;
    enum err err = ERR_OK;

    if (!locate(real, &search)) {
        return ERR_OK;
    }
    mounts.file = fopen("/proc/self/mountinfo", "re");
    while (err == ERR_OK && mounts_next(&mounts)) {
        const char *rest = path_below(search.root, mounts.root);
        const char *parent = strcmp(mounts.place, "/") == 0 ? "" : mounts.place;

        if (strcmp(mounts.device, search.device) == 0 && rest != NULL && rest[0] != '\0' &&
            (size_t)snprintf(other, sizeof other, "%s%s", parent, rest) < sizeof other &&
            is_same_file(other, real)) {
            err = unmount_below(other, &ignored, error);
        }
    }
    return err;
}

static enum err unmount_all(const char *path, struct error *error)
{
    char real[PATH_MAX]; /* As the kernel calls it. */
    bool is_nested = false;
    enum err err;

    if (realpath(path, real) == NULL) {
        return fail(error, path);
    }
    err = unmount_below(real, &is_nested, error);
    return err == ERR_OK && is_nested ? unmount_copies(real, error) : err;
}

/* -- Trees ------------------------------------------------------------------------------------- */

/* Open folders from the first one down. */
struct descent {
    DIR *folders[DEPTH_MAX];
    char names[DEPTH_MAX][256]; /* Of each in the one above. */
    int depth;
    unsigned *moved; /* Folders moved up so far: their names do not come again. */
};

/* What is mounted below is somebody's data, and is not entered whatever its mount is called. */
static int open_below(int parent, const char *name)
{
    struct open_how how = {.flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC,
        .resolve = parent == AT_FDCWD ? 0 : RESOLVE_NO_XDEV | RESOLVE_BENEATH};

    return openat2_retrying(parent, name, &how);
}

static enum err enter(struct descent *descent, int parent, const char *name)
{
    int file = open_below(parent, name);
    DIR *dir = file < 0 ? NULL : fdopendir(file);

    if (dir == NULL) {
        int code = errno;

        if (file >= 0) {
            close(file);
        }
        errno = code;
        return err_from_errno(code);
    }
    snprintf(descent->names[descent->depth], sizeof descent->names[0], "%s", name);
    descent->folders[descent->depth++] = dir;
    return ERR_OK;
}

static void leave(struct descent *descent)
{
    closedir(descent->folders[--descent->depth]);
}

/* Too deep: it becomes a child of the first folder, to be removed from there. */
static int move_up(struct descent *descent, int folder, const char *name)
{
    char new_name[32];

    snprintf(new_name, sizeof new_name, ".moved-%u", (*descent->moved)++);
    return renameat(folder, name, dirfd(descent->folders[0]), new_name);
}

/* One step: remove or enter the next entry of the deepest folder, or leave it. 0 or -1. */
static int step(struct descent *descent)
{
    DIR *dir = descent->folders[descent->depth - 1];
    int folder = dirfd(dir);
    struct dirent *entry = readdir(dir);

    if (entry == NULL) {
        leave(descent);
        return descent->depth == 0 ? 0
                                   : unlinkat(dirfd(descent->folders[descent->depth - 1]),
                                         descent->names[descent->depth], AT_REMOVEDIR);
    }
    if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
        unlinkat(folder, entry->d_name, 0) == 0) {
        return 0;
    }
    if (errno != EISDIR) {
        return -1;
    }
    if (descent->depth == DEPTH_MAX) {
        return move_up(descent, folder, entry->d_name);
    }
    return enter(descent, folder, entry->d_name) == ERR_OK ? 0 : -1;
}

/* Empty the folder, but for what was moved into it meanwhile. */
static enum err empty(const char *path, unsigned *moved, struct error *error)
{
    struct descent *descent = calloc(1, sizeof *descent);
    int code = 0;

    CHECK(descent != NULL);
    descent->moved = moved;
    if (enter(descent, AT_FDCWD, path) != ERR_OK) {
        code = errno;
    }
    while (descent->depth > 0 && code == 0) {
        if (step(descent) != 0) {
            code = errno;
        }
    }
    while (descent->depth > 0) {
        leave(descent);
    }
    free(descent);
    errno = code;
    return code == 0 ? ERR_OK : fail(error, path);
}

enum err volume_disk_remove(const char *path, struct error *error)
{
    struct stat about;
    unsigned moved = 0;
    unsigned moved_before;
    enum err err;

    if (lstat(path, &about) != 0) {
        return errno == ENOENT ? ERR_OK : fail(error, path);
    }
    err = S_ISLNK(about.st_mode) ? ERR_OK : unmount_all(path, error);
    if (err != ERR_OK) {
        return err;
    }
    if (volume_disk_is_mount(path)) {
        return error_set(error, ERR_CONFLICT, "removing %.300s: it is a mount point", path);
    }
    if (!S_ISDIR(about.st_mode)) {
        return unlink(path) == 0 ? ERR_OK : fail(error, path);
    }
    do {
        moved_before = moved;
        err = empty(path, &moved, error);
    } while (err == ERR_OK && moved != moved_before);
    return err != ERR_OK || rmdir(path) == 0 ? err : fail(error, path);
}
