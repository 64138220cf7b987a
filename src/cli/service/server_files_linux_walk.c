/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves a path one name at a time, and finds out who can change what it leads to. */
#include "cli/service/server_files_linux_impl.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/text.h"

enum { LINKS_MAX = 40 };

struct walk {
    const struct server_files *files;
    struct found_file *found; /* Its descriptor is the directory of the next name. */
    char rest[PATH_MAX];
    const char *next; /* Points into `rest`. */
    unsigned links;
};

void found_file_name(const struct found_file *found, char out_name[FOUND_FILE_NAME_SIZE])
{
    (void)snprintf(out_name, FOUND_FILE_NAME_SIZE, "/proc/self/fd/%d", found->fd);
}

enum file_writer found_file_writer(const struct found_file *found, const struct server_files *files)
{
    const struct stat *status = &found->status;
    char name[FOUND_FILE_NAME_SIZE];

    found_file_name(found, name);
    /* The kernel's answer includes ACLs and supplementary groups. */
    if (status->st_uid == files->user.uid || (status->st_mode & S_IWOTH) != 0 ||
        env_posix_user_can(name, W_OK)) {
        return FILE_WRITER_SERVER;
    }
    return status->st_uid != 0 || ((status->st_mode & S_IWGRP) != 0 && status->st_gid != 0)
               ? FILE_WRITER_OTHERS
               : FILE_WRITER_ROOT;
}

/* Without this setting, a user can link any file, and remove the link after it was opened. */
static bool are_hard_links_protected(void)
{
    AUTO(folder_close) int fd = open("/proc/sys/fs/protected_hardlinks", O_RDONLY | O_CLOEXEC);
    char value;

    return fd >= 0 && read(fd, &value, 1) == 1 && value == '1';
}

bool found_file_may_be_planted(const struct found_file *found)
{
    return found->has_untrusted_link ||
           (found->path_writer != FILE_WRITER_ROOT && !S_ISDIR(found->status.st_mode) &&
               (found->status.st_nlink != 1 || !are_hard_links_protected()));
}

/* Each step counts: the server cannot follow a link in a hidden directory either. */
static void note_hidden(const struct walk *walk)
{
    const char *hidden = walk->files->options.hidden;
    char name[FOUND_FILE_NAME_SIZE], real[PATH_MAX] = "";
    struct bytes entry;

    found_file_name(walk->found, name);
    if (hidden == NULL || readlink(name, real, sizeof real - 1) <= 0) {
        return;
    }
    for (struct bytes rest = bytes_of_string(hidden); text_next(&rest, ' ', &entry);) {
        if (text_is(entry, real)) {
            walk->found->hidden_by = entry;
        }
    }
}

/* Takes `fd`. Returns an errno, or 0. */
static int move_to(struct found_file *found, int fd)
{
    if (fd < 0) {
        return errno;
    }
    folder_close(&found->fd);
    found->fd = fd;
    return fstat(fd, &found->status) == 0 ? 0 : errno;
}

static int follow(struct walk *walk, int link)
{
    char target[PATH_MAX];
    const size_t tail = strlen(walk->next) + 1;
    const ssize_t count = readlinkat(link, "", target, sizeof target);

    if (count <= 0) {
        return count < 0 ? errno : ENOENT;
    }
    if (++walk->links > LINKS_MAX || (size_t)count + tail > sizeof walk->rest) {
        return ELOOP;
    }
    memmove(walk->rest + count, walk->next, tail);
    memcpy(walk->rest, target, (size_t)count);
    walk->next = walk->rest;
    return target[0] == '/' ? move_to(walk->found, open("/", O_PATH | O_CLOEXEC)) : 0;
}

/* Who decides what a name in the current directory is? In a sticky directory such as /tmp, only
 * root can replace a directory of root's. A file or link there may be anybody's hard link. */
static enum file_writer writer_of_entry(const struct walk *walk, const struct stat *entry)
{
    const struct stat *dir = &walk->found->status;

    if (S_ISLNK(entry->st_mode) && entry->st_uid == walk->files->user.uid) {
        return FILE_WRITER_SERVER;
    }
    return dir->st_uid == 0 && (dir->st_mode & S_ISVTX) != 0 && S_ISDIR(entry->st_mode) &&
                   entry->st_uid == 0
               ? FILE_WRITER_ROOT
               : found_file_writer(walk->found, walk->files);
}

static int step(struct walk *walk)
{
    struct found_file *found = walk->found;
    const size_t size = strcspn(walk->next, "/");
    AUTO(folder_close) int fd = -1;
    char name[PATH_MAX];
    struct stat status = {0};
    enum file_writer writer;
    int failure;

    (void)snprintf(name, sizeof name, "%.*s", (int)size, walk->next);
    walk->next += size;
    fd = openat(found->fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    failure = fd < 0 || fstat(fd, &status) != 0 ? errno : 0;
    writer = writer_of_entry(walk, &status);
    found->path_writer = writer > found->path_writer ? writer : found->path_writer;
    if (failure != 0 || writer == FILE_WRITER_SERVER) {
        return failure != 0 ? failure : EPERM;
    }
    found->has_untrusted_link |= S_ISLNK(status.st_mode) && found->path_writer != FILE_WRITER_ROOT;
    return S_ISLNK(status.st_mode) ? follow(walk, fd)
                                   : move_to(found, fcntl(fd, F_DUPFD_CLOEXEC, 0));
}

int found_file_open(struct found_file *found, const struct server_files *files, const char *path)
{
    struct walk walk = {.files = files, .found = found};
    int failure;

    *found = (struct found_file){.fd = -1};
    walk.next = walk.rest;
    failure = snprintf(walk.rest, sizeof walk.rest, "%s", path) >= (int)sizeof walk.rest
                  ? ENAMETOOLONG
                  : move_to(found, open(path[0] == '/' ? "/" : ".", O_PATH | O_CLOEXEC));
    while (failure == 0 && *(walk.next += strspn(walk.next, "/")) != '\0') {
        failure = step(&walk);
        note_hidden(&walk);
    }
    if (failure != 0) {
        found_file_close(found);
    }
    return failure;
}

void found_file_close(struct found_file *found)
{
    folder_close(&found->fd);
    found->fd = -1;
}
