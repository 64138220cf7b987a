/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/host/disk_use_linux.h"

#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/trace.h"

#define BLOCK_SIZE 512 /* Of st_blocks, see stat(3type). */

enum { OPEN_LEVELS = 128 };

/* Below OPEN_LEVELS, a folder is closed while the walk is inside one of its own. */
struct level {
    DIR *folder;
    long position; /* Where to go on after it was closed. */
    ino_t inode;
};

struct walk {
    struct buffer levels; /* From the first one down. */
    dev_t device;
    uint64_t bytes;
    unsigned entries;
    bool is_incomplete;
};

static size_t depth_of(const struct walk *walk)
{
    return walk->levels.size / sizeof(struct level);
}

static struct level *deepest(const struct walk *walk)
{
    return (struct level *)(void *)walk->levels.base + depth_of(walk) - 1;
}

/* NULL unless the folder can be read. */
static DIR *open_folder(int parent, const char *name, struct stat *out_about)
{
    int file = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *folder = file >= 0 && fstat(file, out_about) == 0 ? fdopendir(file) : NULL;

    if (folder == NULL && file >= 0) {
        close(file);
    }
    return folder;
}

/* Go on in the folder, where it can be read and lies on the same file system. */
static void enter(struct walk *walk, int parent, const char *name)
{
    struct stat about;
    struct level level = {.folder = open_folder(parent, name, &about)};

    if (level.folder == NULL) {
        return;
    }
    if (depth_of(walk) > 0 && about.st_dev != walk->device) {
        closedir(level.folder);
        return;
    }
    walk->device = about.st_dev;
    level.inode = about.st_ino;
    if (buffer_append(&walk->levels, &level, sizeof level) != ERR_OK) {
        closedir(level.folder);
        walk->is_incomplete = true;
    } else if (depth_of(walk) > OPEN_LEVELS + 1) {
        struct level *above = deepest(walk) - 1;

        above->position = telldir(above->folder);
        closedir(above->folder);
        above->folder = NULL;
    }
}

/* If the folder was moved meanwhile, its closed parents cannot be found again and are skipped. */
static void leave(struct walk *walk)
{
    DIR *folder = deepest(walk)->folder;
    struct stat about;

    walk->levels.size -= sizeof(struct level);
    if (folder == NULL) {
        return;
    }
    if (depth_of(walk) > 0 && deepest(walk)->folder == NULL) {
        DIR *parent = open_folder(dirfd(folder), "..", &about);

        if (parent != NULL && about.st_dev == walk->device &&
            about.st_ino == deepest(walk)->inode) {
            seekdir(parent, deepest(walk)->position);
            deepest(walk)->folder = parent;
        } else if (parent != NULL) {
            closedir(parent);
        }
    }
    closedir(folder);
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
    enter(walk, folder, name);
}

uint64_t disk_use_measure(const char *path)
{
    uint64_t ignored;

    return disk_use_count(path, &ignored);
}

uint64_t disk_use_count(const char *path, uint64_t *out_files)
{
    return disk_use_count_up_to(path, DISK_USE_ENTRIES_MAX, out_files);
}

uint64_t disk_use_count_up_to(const char *path, unsigned entries_max, uint64_t *out_files)
{
    struct walk walk = {.levels.size_max = ((size_t)entries_max + 1) * sizeof(struct level)};
    struct statvfs disk;

    enter(&walk, AT_FDCWD, path);
    while (depth_of(&walk) > 0) {
        DIR *folder = deepest(&walk)->folder;
        const struct dirent *entry = folder == NULL || walk.is_incomplete ? NULL : readdir(folder);

        if (entry == NULL) {
            leave(&walk);
        } else if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) {
            walk.is_incomplete = ++walk.entries > entries_max;
            count(&walk, dirfd(folder), entry->d_name);
        }
    }
    buffer_deinit(&walk.levels);
    *out_files = walk.entries + 1;
    if (walk.is_incomplete && statvfs(path, &disk) == 0) {
        trace(TRACE_WARNING, "agent",
            "%s has too many files to measure, so all used space of its disk counts", path);
        return (uint64_t)(disk.f_blocks - disk.f_bfree) * disk.f_frsize;
    }
    return walk.bytes;
}
