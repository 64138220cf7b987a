/* SPDX-License-Identifier: Apache-2.0 */
/* Finds processes that use a directory without having mounted it. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "agent/volumes/volume_disk_linux.h"
#include "base/try.h"

struct search {
    struct stat directory;
    const char *name; /* The last component of the directory's path, with its slash. */
    const char *pid;
    struct error *error;
    bool is_found;
};

/* Whether the process sees the directory at the first `size` bytes of `target`. */
static bool is_directory(const struct search *search, const char *target, int size)
{
    char path[PATH_MAX + 64];
    struct stat status;

    (void)snprintf(path, sizeof path, "/proc/%.16s/root%.*s", search->pid, size, target);
    return stat(path, &status) == 0 && status.st_dev == search->directory.st_dev &&
           status.st_ino == search->directory.st_ino;
}

/* Names are compared first, because stat() hangs on the files of an unreachable NFS server. */
static void search_link(void *data, const char *name)
{
    struct search *search = data;
    char path[64], target[PATH_MAX] = "";
    const char *end = target;

    (void)snprintf(path, sizeof path, "/proc/%.16s/fd/%.16s", search->pid, name);
    if (readlink(path, target, sizeof target - 1) < 0) {
        return;
    }
    while (!search->is_found && (end = strstr(end, search->name)) != NULL) {
        end += strlen(search->name);
        if ((*end == '/' || *end == '\0') && is_directory(search, target, (int)(end - target))) {
            search->is_found = true;
            (void)error_set(search->error, ERR_CONFLICT,
                "the directory is in use: process %.16s has an open file or its working directory "
                "there",
                search->pid);
        }
    }
}

static void search_process(void *data, const char *pid)
{
    struct search *search = data;
    long number = strtol(pid, NULL, 10);
    char path[64];

    /* The agent itself only measures the directory. */
    if (search->is_found || number <= 0 || number == getpid()) {
        return;
    }
    search->pid = pid;
    search_link(search, "../cwd");
    (void)snprintf(path, sizeof path, "/proc/%.16s/fd", pid);
    (void)!folder_list(path, search_link, search, NULL); /* It fails if the process has ended. */
}

enum err volume_disk_check_not_open(const char *real_path, struct error *error)
{
    struct search search = {.name = strrchr(real_path, '/'), .error = error};

    if (stat(real_path, &search.directory) != 0) {
        return folder_fail(error, "read", real_path);
    }
    TRY(folder_list("/proc", search_process, &search, error));
    return search.is_found ? ERR_CONFLICT : ERR_OK;
}
