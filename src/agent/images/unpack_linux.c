/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/unpack_linux_impl.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/host/openat2_linux.h"
#include "agent/images/folder_linux.h"
#include "agent/images/reference.h"
#include "base/arena.h"
#include "base/auto.h"
#include "base/list.h"
#include "base/text.h"

static const char WHITEOUT[] = ".wh.";
static const char WHITEOUT_META[] = ".wh..wh.";
static const char OPAQUE[] = ".wh..wh..opq";

enum {
    WRITEBACK_SIZE = 4 << 20,
    ATTRIBUTES_SIZE_MAX = 64 << 10,
    ARENA_MAX = 256 << 20,
    STEPS_MAX = FOLDER_PATH_MAX
};

/* A folder whose times are set at the end, when nothing more is made in it. */
struct dated {
    struct list link;
    const char *path;
    struct timespec times[2];
};

struct unpack {
    struct unpack_input input;
    uint64_t written; /* Bytes of files. */
    struct unpack_below *below;
    int root;
    int parent;                        /* The folder of the last entry ... */
    char parent_path[FOLDER_PATH_MAX]; /* ... and its path; "" is the root. */
    char path[FOLDER_PATH_MAX];        /* Of the present entry, made plain. */
    const char *name;                  /* Its last part. */
    struct arena arena;
    struct list dated;
    struct error *error;
};

/* -- Paths ------------------------------------------------------------------------------------- */

static enum err refuse(struct unpack *unpack, const char *path, const char *why)
{
    return error_set(unpack->error, ERR_INVALID, "layer: entry %.256s: %s", path, why);
}

static enum err fail_entry(struct unpack *unpack, const char *what)
{
    (void)folder_fail(unpack->error, what, unpack->path);
    error_prefix(unpack->error, "layer");
    return unpack->error == NULL ? ERR_IO : unpack->error->code;
}

/* The same path without ".", ".." and empty parts. "" is the folder itself. */
static enum err make_plain(struct unpack *unpack, const char *path, char out_path[FOLDER_PATH_MAX])
{
    struct bytes rest = bytes_of_string(path);
    struct bytes part;
    size_t size = 0;

    if (rest.size >= FOLDER_PATH_MAX) {
        return refuse(unpack, path, "the path is too long");
    }
    while (text_next(&rest, '/', &part)) {
        if (part.size == 0 || text_is(part, ".")) {
            continue;
        }
        if (text_is(part, "..")) {
            if (size == 0) {
                return refuse(unpack, path, "the path leaves the image");
            }
            while (size > 0 && out_path[--size] != '/') {
            }
            continue;
        }
        if (size > 0) {
            out_path[size++] = '/';
        }
        memcpy(out_path + size, part.base, part.size);
        size += part.size;
    }
    out_path[size] = '\0';
    return ERR_OK;
}

/* Open a folder below the root; links on the way lead around inside of it. */
static int open_inside(int root, const char *path)
{
    struct open_how how = {.flags = O_PATH | O_DIRECTORY | O_CLOEXEC,
        .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS | RESOLVE_NO_XDEV};

    return openat2_retrying(root, path[0] == '\0' ? "." : path, &how);
}

/* Write the path of the open `folder` below the root, without links: ".." behind one leads from its
 * target up. A confined process has no /proc to ask. */
static bool write_real_path(int root, int folder, char out_path[FOLDER_PATH_MAX])
{
    char top[FOLDER_PATH_MAX], whole[2 * FOLDER_PATH_MAX];
    size_t size;

    if (fchdir(root) != 0 || getcwd(top, sizeof top) == NULL || fchdir(folder) != 0 ||
        getcwd(whole, sizeof whole) == NULL) {
        return false;
    }
    size = strlen(top);
    if (strncmp(top, whole, size) != 0 || strlen(whole + size) >= FOLDER_PATH_MAX - 1) {
        errno = ENAMETOOLONG;
        return false;
    }
    memcpy(out_path, whole + size, strlen(whole + size) + 1);
    return true;
}

/* Take the whiteout of `name` away: the archive brings something new in its place. */
static bool lift_whiteout(int folder, const char *name)
{
    struct stat status;

    return fstatat(folder, name, &status, AT_SYMLINK_NOFOLLOW) == 0 && S_ISCHR(status.st_mode) &&
           status.st_rdev == makedev(0, 0) && unlinkat(folder, name, 0) == 0;
}

static bool mark_opaque(const struct unpack *unpack, int folder)
{
    const struct unpack_host *host = unpack->input.host;
    char path[1 + FOLDER_PATH_MAX] = ".";
    int code;

    if (!write_real_path(unpack->root, folder, path + 1)) {
        return false;
    }
    code = host->mark_opaque(host->data, path);
    errno = code;
    return code == 0;
}

/* Others could change how overlayfs reads the layer, or are of the host's security module. */
static bool is_kept(const char *attribute)
{
    return strncmp(attribute, "user.", 5) == 0 || strcmp(attribute, "security.capability") == 0 ||
           strncmp(attribute, "system.posix_acl_", 17) == 0;
}

static bool copy_attributes(int source, int fd)
{
    char names[ATTRIBUTES_SIZE_MAX], value[ATTRIBUTES_SIZE_MAX];
    AUTO(folder_close) int opened = openat(source, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    ssize_t size = opened < 0 ? -1 : flistxattr(opened, names, sizeof names);

    for (ssize_t at = 0; at < size; at += (ssize_t)strlen(names + at) + 1) {
        ssize_t count = fgetxattr(opened, names + at, value, sizeof value);

        if (is_kept(names + at) &&
            (count < 0 || fsetxattr(fd, names + at, value, (size_t)count, 0) != 0)) {
            return false;
        }
    }
    return size >= 0 || errno == EOPNOTSUPP;
}

/* What the layers below show at `path`; a link's target goes to `out_target`. The caller closes
 * `out_fd`. */
static bool find_below(const struct unpack *unpack, const char *path, struct stat *out_status,
    int *out_fd, char out_target[FOLDER_PATH_MAX])
{
    struct open_how how = {.flags = O_PATH | O_NOFOLLOW | O_CLOEXEC,
        .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS | RESOLVE_NO_XDEV};

    if (unpack->below == NULL) {
        return false;
    }
    if (!unpack->below->is_used) {
        unpack->below->is_used = true;
        unpack->input.host->on_lower_used(unpack->input.host->data);
    }
    for (size_t i = unpack->below->count; i > 0; i--) {
        int fd = openat2_retrying(unpack->below->layers[i - 1], path, &how);
        ssize_t size = 0;
        bool is_found;

        if (fd < 0 && errno == ENOENT) {
            continue;
        }
        is_found = fd >= 0 && fstat(fd, out_status) == 0;
        if (is_found && S_ISLNK(out_status->st_mode)) {
            size = readlinkat(fd, "", out_target, FOLDER_PATH_MAX - 1);
            is_found = size > 0;
        }
        out_target[size > 0 ? size : 0] = '\0';
        *out_fd = fd;
        return is_found;
    }
    return false;
}

/* Write where `target` leads from the folder `path`, and `rest` behind it; false: too long. */
static bool lead_on(char path[FOLDER_PATH_MAX], const char *target, const char *rest)
{
    char whole[3 * FOLDER_PATH_MAX];
    struct bytes parts;
    struct bytes part;
    size_t size = 0;

    (void)snprintf(whole, sizeof whole, "%s/%s/%s", target[0] == '/' ? "" : path, target, rest);
    parts = bytes_of_string(whole);
    while (text_next(&parts, '/', &part)) {
        if (text_is(part, "..")) {
            while (size > 0 && path[--size] != '/') {
            }
        } else if (part.size > 0 && !text_is(part, ".")) {
            if (size + part.size + 2 > FOLDER_PATH_MAX) {
                return false;
            }
            path[size] = '/';
            size += size > 0;
            memcpy(path + size, part.base, part.size);
            size += part.size;
        }
    }
    path[size] = '\0';
    return true;
}

/* Make the folder `path`, whose last part is `name` in `folder`, as the layers below have it. Where
 * they have a link the same link is made, and its target told. */
static bool make_missing(const struct unpack *unpack, int folder, const char *path,
    const char *name, char out_target[FOLDER_PATH_MAX])
{
    bool was_hidden = lift_whiteout(folder, name);
    AUTO(folder_close) int source = -1;
    struct stat below;
    bool is_below = !was_hidden && find_below(unpack, path, &below, &source, out_target);
    AUTO(folder_close) int fd = -1;

    if (is_below && S_ISLNK(below.st_mode)) {
        return symlinkat(out_target, folder, name) == 0 &&
               fchownat(folder, name, below.st_uid, below.st_gid, AT_SYMLINK_NOFOLLOW) == 0;
    }
    out_target[0] = '\0';
    if (mkdirat(folder, name, 0755) != 0) {
        return false;
    }
    fd = openat(folder, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || (was_hidden && !mark_opaque(unpack, fd))) {
        return false;
    }
    if (!is_below || !S_ISDIR(below.st_mode)) {
        return fchmod(fd, 0755) == 0; /* Whatever the umask, and the parent's setgid bit. */
    }
    return fchown(fd, below.st_uid, below.st_gid) == 0 && fchmod(fd, below.st_mode & 07777) == 0 &&
           copy_attributes(source, fd);
}

/* Open the folder `name` of `folder`, whose path is `path`. Only a link needs the way from the
 * root. */
static int open_next(const struct unpack *unpack, int folder, const char *path, const char *name)
{
    int fd = openat(folder, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

    return fd < 0 && errno != ENOENT ? open_inside(unpack->root, path) : fd;
}

/* Open the folder `path`, and make what is missing of it. At a link of the layers below `out_fd`
 * stays as it is, and `path` is the one behind the link. False, and errno says why: it cannot be.
 */
static bool make_way(const struct unpack *unpack, char path[FOLDER_PATH_MAX], int *out_fd)
{
    char target[FOLDER_PATH_MAX];
    char part[FOLDER_PATH_MAX];
    size_t size = strlen(path);
    size_t begin = 0;
    AUTO(folder_close) int fd = open_inside(unpack->root, "");

    memcpy(part, path, size + 1);
    for (size_t at = 1; at <= size && fd >= 0; at++) {
        int next;

        if (part[at] != '/' && part[at] != '\0') {
            continue;
        }
        part[at] = '\0';
        next = open_next(unpack, fd, part, part + begin);
        if (next < 0) {
            if (!make_missing(unpack, fd, part, part + begin, target)) {
                return false;
            }
            if (target[0] != '\0') {
                return write_real_path(unpack->root, fd, path) &&
                       lead_on(path, target, at < size ? part + at + 1 : "");
            }
            next = open_next(unpack, fd, part, part + begin);
        }
        folder_close(&fd);
        fd = next;
        part[at] = path[at];
        begin = at + 1;
    }
    *out_fd = fd;
    fd = -1;
    return *out_fd >= 0;
}

/* The same; folders that are missing are made. Layers need not have entries for them. */
static int open_or_make(const struct unpack *unpack, const char *path)
{
    char way[FOLDER_PATH_MAX];
    int fd = open_inside(unpack->root, path);

    memcpy(way, path, strlen(path) + 1);
    for (int i = 0; fd < 0 && i < STEPS_MAX && make_way(unpack, way, &fd); i++) {
    }
    return fd;
}

/* Take `path` apart: the folder's descriptor stays open for the next entry, most of which are in
 * the same one. */
static enum err enter_folder_of(struct unpack *unpack, const char *path)
{
    char folder[FOLDER_PATH_MAX];
    enum err err = make_plain(unpack, path, unpack->path);
    char *slash;

    if (err != ERR_OK) {
        return err;
    }
    memcpy(folder, unpack->path, strlen(unpack->path) + 1);
    slash = strrchr(folder, '/');
    unpack->name = slash == NULL ? unpack->path : unpack->path + (slash - folder) + 1;
    *(slash == NULL ? folder : slash) = '\0';
    if (unpack->parent >= 0 && strcmp(folder, unpack->parent_path) == 0) {
        return ERR_OK;
    }
    folder_close(&unpack->parent);
    unpack->parent = open_or_make(unpack, folder);
    if (unpack->parent < 0) {
        return fail_entry(unpack, "open the parent directory of");
    }
    memcpy(unpack->parent_path, folder, strlen(folder) + 1);
    return ERR_OK;
}

/* -- Entries ----------------------------------------------------------------------------------- */

/* Hides what lower layers brought; what this one brings stays, whichever comes first. */
static enum err make_whiteout(struct unpack *unpack)
{
    const char *hidden = unpack->name + sizeof WHITEOUT - 1;
    AUTO(folder_close) int own = -1;
    struct stat status;

    if (strcmp(unpack->name, OPAQUE) == 0) {
        return mark_opaque(unpack, unpack->parent)
                   ? ERR_OK
                   : fail_entry(unpack, "mark as opaque the parent directory of");
    }
    if (strncmp(unpack->name, WHITEOUT_META, sizeof WHITEOUT_META - 1) == 0) {
        return ERR_OK; /* Of aufs; nothing for us. */
    }
    if (hidden[0] == '\0' || strcmp(hidden, ".") == 0 || strcmp(hidden, "..") == 0) {
        return refuse(unpack, unpack->path, "is a whiteout without a valid target");
    }
    if (fstatat(unpack->parent, hidden, &status, AT_SYMLINK_NOFOLLOW) != 0) {
        return mknodat(unpack->parent, hidden, S_IFCHR, makedev(0, 0)) == 0
                   ? ERR_OK
                   : fail_entry(unpack, "create a whiteout for");
    }
    if (S_ISDIR(status.st_mode)) {
        own = openat(unpack->parent, hidden, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        return own >= 0 && mark_opaque(unpack, own) ? ERR_OK : fail_entry(unpack, "mark as opaque");
    }
    return ERR_OK;
}

static enum err write_file(struct unpack *unpack, int fd, uint64_t size)
{
    for (uint64_t end = 0;;) {
        const void *base;
        size_t count;
        la_int64_t offset;
        int code = archive_read_data_block(unpack->input.tar, &base, &count, &offset);

        if (code == ARCHIVE_EOF) {
            return end == size || ftruncate(fd, (off_t)size) == 0 ? ERR_OK
                                                                  : fail_entry(unpack, "write");
        }
        if (code != ARCHIVE_OK) {
            return unpack_input_fail(&unpack->input, unpack->error);
        }
        unpack->written += count;
        if (offset < 0 || (uint64_t)offset > size || count > size - (uint64_t)offset) {
            return refuse(unpack, unpack->path, "is larger than its declared size");
        }
        if (unpack->written > UNPACK_SIZE_MAX) {
            return refuse(unpack, unpack->path, "exceeds " UNPACK_SIZE_LIMIT);
        }
        if (count == 0) {
            continue;
        }
        if (((uint64_t)offset != end && lseek(fd, offset, SEEK_SET) < 0) ||
            folder_write_all(fd, bytes_of(base, count)) != ERR_OK) {
            return fail_entry(unpack, "write");
        }
        end = (uint64_t)offset + count;
        if (end % WRITEBACK_SIZE < count) { /* This shortens the wait for the final sync. */
            (void)sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE);
        }
    }
}

static enum err set_attributes(struct unpack *unpack, struct archive_entry *entry, int fd)
{
    const char *name;
    const void *value;
    size_t size;

    (void)archive_entry_xattr_reset(entry);
    while (archive_entry_xattr_next(entry, &name, &value, &size) == ARCHIVE_OK) {
        if (is_kept(name) && fsetxattr(fd, name, value, size, 0) != 0 && errno != EOPNOTSUPP) {
            return fail_entry(unpack, "set an attribute of");
        }
    }
    return ERR_OK;
}

static void times_of(struct archive_entry *entry, struct timespec out_times[2])
{
    out_times[0].tv_sec = archive_entry_mtime(entry);
    out_times[0].tv_nsec = archive_entry_mtime_nsec(entry);
    if (out_times[0].tv_nsec < 0 || out_times[0].tv_nsec >= 1000000000) {
        out_times[0].tv_nsec = 0;
    }
    out_times[1] = out_times[0];
}

/* Owner first: changing it takes the set-user-id bit away. */
static enum err set_metadata(struct unpack *unpack, struct archive_entry *entry, int fd)
{
    if (fchown(fd, (uid_t)archive_entry_uid(entry), (gid_t)archive_entry_gid(entry)) != 0 ||
        fchmod(fd, archive_entry_perm(entry)) != 0) {
        return fail_entry(unpack, "set owner and mode of");
    }
    return set_attributes(unpack, entry, fd);
}

static enum err make_file(struct unpack *unpack, struct archive_entry *entry)
{
    AUTO(folder_close)
    int fd = openat(
        unpack->parent, unpack->name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    struct timespec times[2];
    enum err err;

    if (fd < 0) {
        return fail_entry(unpack, "create");
    }
    if (archive_entry_size(entry) < 0) {
        return refuse(unpack, unpack->path, "has a negative size");
    }
    err = write_file(unpack, fd, (uint64_t)archive_entry_size(entry));
    if (err == ERR_OK) {
        err = set_metadata(unpack, entry, fd);
    }
    times_of(entry, times);
    if (err == ERR_OK && futimens(fd, times) != 0) {
        err = fail_entry(unpack, "set the time of");
    }
    return err;
}

static enum err make_folder(struct unpack *unpack, struct archive_entry *entry)
{
    const char *name = unpack->name[0] == '\0' ? "." : unpack->name;
    bool was_hidden = lift_whiteout(unpack->parent, name);
    AUTO(folder_close) int fd = -1;
    struct dated *dated;
    struct stat status;
    enum err err;

    if (fstatat(unpack->parent, name, &status, AT_SYMLINK_NOFOLLOW) == 0 &&
        !S_ISDIR(status.st_mode)) {
        err = folder_remove_at(unpack->parent, name, unpack->error);
        if (err != ERR_OK) {
            return err;
        }
    }
    if (mkdirat(unpack->parent, name, 0700) != 0 && errno != EEXIST) {
        return fail_entry(unpack, "create");
    }
    fd = openat(unpack->parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || (was_hidden && !mark_opaque(unpack, fd))) {
        return fail_entry(unpack, "open");
    }
    err = set_metadata(unpack, entry, fd);
    if (err != ERR_OK) {
        return err;
    }
    dated = arena_alloc(&unpack->arena, sizeof *dated);
    if (dated != NULL) {
        dated->path = (const char *)arena_copy(
            &unpack->arena, bytes_of(unpack->path, strlen(unpack->path) + 1));
    }
    if (dated == NULL || dated->path == NULL) {
        return error_set(unpack->error, ERR_TOO_BIG, "layer: too many directories");
    }
    times_of(entry, dated->times);
    list_push_back(&unpack->dated, &dated->link);
    return ERR_OK;
}

/* As in containerd, the last header of a file decides its owner and mode. */
static enum err update_linked_file(struct unpack *unpack, struct archive_entry *entry)
{
    AUTO(folder_close) int fd = -1;
    struct stat status;

    if (fstatat(unpack->parent, unpack->name, &status, AT_SYMLINK_NOFOLLOW) != 0 ||
        !S_ISREG(status.st_mode) ||
        (status.st_uid == archive_entry_uid(entry) && status.st_gid == archive_entry_gid(entry) &&
            (status.st_mode & 07777) == archive_entry_perm(entry))) {
        return ERR_OK;
    }
    fd = openat(unpack->parent, unpack->name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    return fd < 0 ? fail_entry(unpack, "open") : set_metadata(unpack, entry, fd);
}

static enum err make_hard_link(struct unpack *unpack, const char *target)
{
    char path[FOLDER_PATH_MAX];
    enum err err = make_plain(unpack, target, path);
    AUTO(folder_close) int folder = -1;
    char *slash;

    if (err != ERR_OK) {
        return err;
    }
    slash = strrchr(path, '/');
    if (slash != NULL) {
        *slash = '\0';
    }
    folder = open_inside(unpack->root, slash == NULL ? "" : path);
    if (folder < 0 ||
        linkat(folder, slash == NULL ? path : slash + 1, unpack->parent, unpack->name, 0) != 0) {
        return fail_entry(unpack, "link");
    }
    return ERR_OK;
}

static enum err make_special(struct unpack *unpack, struct archive_entry *entry)
{
    mode_t type = archive_entry_filetype(entry);
    dev_t device = type == AE_IFIFO ? 0 : archive_entry_rdev(entry);
    struct timespec times[2];

    if (type == AE_IFLNK) {
        const char *target = archive_entry_symlink(entry);

        if (target == NULL || symlinkat(target, unpack->parent, unpack->name) != 0) {
            return fail_entry(unpack, "link");
        }
    } else if (mknodat(unpack->parent, unpack->name, type | 0600, device) != 0) {
        return fail_entry(unpack, "create");
    }
    if (fchownat(unpack->parent, unpack->name, (uid_t)archive_entry_uid(entry),
            (gid_t)archive_entry_gid(entry), AT_SYMLINK_NOFOLLOW) != 0) {
        return fail_entry(unpack, "set the owner of");
    }
    if (type != AE_IFLNK &&
        fchmodat(unpack->parent, unpack->name, archive_entry_perm(entry), 0) != 0) {
        return fail_entry(unpack, "set the mode of");
    }
    times_of(entry, times);
    if (utimensat(unpack->parent, unpack->name, times, AT_SYMLINK_NOFOLLOW) != 0) {
        return fail_entry(unpack, "set the time of");
    }
    return ERR_OK;
}

static enum err make_entry(struct unpack *unpack, struct archive_entry *entry)
{
    const char *hard_link = archive_entry_hardlink(entry);
    mode_t type = archive_entry_filetype(entry);
    enum err err = ERR_OK;

    if (strncmp(unpack->name, WHITEOUT, sizeof WHITEOUT - 1) == 0) {
        return make_whiteout(unpack);
    }
    if (archive_entry_uid(entry) < 0 || archive_entry_uid(entry) >= UINT32_MAX ||
        archive_entry_gid(entry) < 0 || archive_entry_gid(entry) >= UINT32_MAX) {
        return refuse(unpack, unpack->path, "has an invalid owner");
    }
    if (hard_link == NULL && type == AE_IFDIR) {
        return make_folder(unpack, entry);
    }
    if (unpack->name[0] == '\0') {
        return refuse(unpack, "/", "is not a directory");
    }
    err = folder_remove_at(unpack->parent, unpack->name, unpack->error);
    if (err != ERR_OK) {
        return err;
    }
    if (hard_link != NULL) {
        err = make_hard_link(unpack, hard_link);
        return err == ERR_OK ? update_linked_file(unpack, entry) : err;
    }
    switch (type) {
    case AE_IFREG:
        return make_file(unpack, entry);
    case AE_IFLNK:
    case AE_IFCHR:
    case AE_IFBLK:
    case AE_IFIFO:
        return make_special(unpack, entry);
    default:
        return refuse(unpack, unpack->path, "has an unknown type");
    }
}

static void report_progress(const struct unpack *unpack)
{
    const struct unpack_host *host = unpack->input.host;

    if (host->on_progress != NULL) {
        host->on_progress(host->data);
    }
}

static enum err make_entries(struct unpack *unpack)
{
    for (;;) {
        struct archive_entry *entry = NULL;
        enum err err = unpack_input_next(&unpack->input, &entry, unpack->error);
        const char *path;

        if (err != ERR_OK || entry == NULL) {
            return err;
        }
        path = archive_entry_pathname(entry);
        if (path == NULL) {
            return error_set(unpack->error, ERR_INVALID, "layer: an entry has no name");
        }
        err = enter_folder_of(unpack, path);
        if (err == ERR_OK) {
            err = make_entry(unpack, entry);
        }
        if (err != ERR_OK) {
            return err;
        }
        report_progress(unpack);
    }
}

/* A folder may be gone by now, replaced by a later entry. */
static void set_folder_times(struct unpack *unpack)
{
    for (struct list *link = unpack->dated.next; link != &unpack->dated; link = link->next) {
        struct dated *dated = LIST_ITEM(link, struct dated, link);
        AUTO(folder_close) int fd = open_inside(unpack->root, dated->path);

        if (fd >= 0) {
            (void)utimensat(fd, ".", dated->times, 0);
        }
        report_progress(unpack);
    }
}

static void unpack_deinit(struct unpack *unpack)
{
    unpack_input_deinit(&unpack->input);
    folder_close(&unpack->root);
    folder_close(&unpack->parent);
    arena_deinit(&unpack->arena);
}

enum err unpack_archive(const struct unpack_host *host, const char *dir, struct unpack_below *below,
    struct error *error)
{
    AUTO(unpack_deinit)
    struct unpack unpack = {.below = below, .root = -1, .parent = -1, .error = error};
    locale_t ascii;
    locale_t before;
    enum err err;

    arena_init(&unpack.arena, ARENA_MAX);
    list_init(&unpack.dated);
    unpack.root = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (unpack.root < 0) {
        return folder_fail(error, "open", dir);
    }
    /* In a UTF-8 locale, libarchive normalizes names. In this one it cannot convert them, warns,
     * and keeps their bytes. */
    ascii = newlocale(LC_CTYPE_MASK, "C", (locale_t)0);
    if (ascii == (locale_t)0) {
        return error_set(error, ERR_NO_MEMORY, "layer: out of memory");
    }
    before = uselocale(ascii);
    err = unpack_input_init(&unpack.input, host, error);
    if (err == ERR_OK) {
        err = make_entries(&unpack);
    }
    if (err == ERR_OK) {
        err = unpack_input_finish(&unpack.input, error);
    }
    if (err == ERR_OK) {
        set_folder_times(&unpack);
    }
    (void)uselocale(before);
    freelocale(ascii);
    return err;
}
