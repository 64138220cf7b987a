/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/host/disk_use_linux.h"

#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/trace.h"

#define BLOCK_SIZE 512 /* Of st_blocks, see stat(3type). */

struct walk {
    DIR *folders[DISK_USE_DEPTH_MAX]; /* From the first one down. */
    int depth;
    dev_t device;
    uint64_t bytes;
    unsigned entries;
    bool is_too_deep;
};

/* Go on in the folder, where it can be read and lies on the same file system. */
static void enter(struct walk *walk, int parent, const char *name)
{
    int file = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    struct stat about;
    DIR *folder = NULL;

    if (file < 0) {
        return;
    }
    if (fstat(file, &about) == 0 && (walk->depth == 0 || about.st_dev == walk->device)) {
        folder = fdopendir(file);
    }
    if (folder == NULL) {
        close(file);
        return;
    }
    walk->device = about.st_dev;
    walk->folders[walk->depth++] = folder;
}

/* Each name of a file counts for its part. */
static void count(struct walk *walk, int folder, const char *name)
{
    struct stat about;

    if (fstatat(folder, name, &about, AT_SYMLINK_NOFOLLOW) != 0 || about.st_dev != walk->device) {
        return;
    }
    if (!S_ISDIR(about.st_mode)) {
        /* None is left of a file that was removed just now. */
        walk->bytes +=
            (uint64_t)about.st_blocks * BLOCK_SIZE / (about.st_nlink > 0 ? about.st_nlink : 1);
        return;
    }
    walk->bytes += (uint64_t)about.st_blocks * BLOCK_SIZE;
    if (walk->depth < DISK_USE_DEPTH_MAX) {
        enter(walk, folder, name);
    } else {
        walk->is_too_deep = true;
    }
}

uint64_t disk_use_measure(const char *path)
{
    uint64_t ignored;

    return disk_use_count(path, &ignored);
}

uint64_t disk_use_count(const char *path, uint64_t *out_files)
{
    struct walk walk = {0};

    enter(&walk, AT_FDCWD, path);
    while (walk.depth > 0) {
        DIR *folder = walk.folders[walk.depth - 1];
        const struct dirent *entry = walk.entries < DISK_USE_ENTRIES_MAX ? readdir(folder) : NULL;

        if (entry == NULL) {
            closedir(folder);
            walk.depth--;
        } else if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) {
            walk.entries++;
            count(&walk, dirfd(folder), entry->d_name);
        }
    }
    if (walk.is_too_deep || walk.entries == DISK_USE_ENTRIES_MAX) {
        trace(TRACE_WARNING, "agent",
            "the disk usage of %s counts only %u files in %d levels of directories", path,
            DISK_USE_ENTRIES_MAX, DISK_USE_DEPTH_MAX);
    }
    *out_files = walk.entries + 1;
    return walk.bytes;
}
