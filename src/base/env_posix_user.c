/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_posix_user.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/auto.h"

enum { LINKS_MAX = 40, OWN_GROUPS_MAX = 1024 };

static struct env_posix_user current; /* Its uid is 0 if none is set. */
static gid_t own_groups[OWN_GROUPS_MAX];
static int own_groups_count;

/* -- The user ---------------------------------------------------------------------------------- */

static void find_groups(const char *name, struct env_posix_user *user)
{
    FILE *file = fopen("/etc/group", "re");
    const struct group *group;

    if (file == NULL) {
        return;
    }
    while (user->groups_count < ENV_POSIX_USER_GROUPS_MAX && (group = fgetgrent(file)) != NULL) {
        char **member = group->gr_mem;

        while (*member != NULL && strcmp(*member, name) != 0) {
            member++;
        }
        if (*member != NULL) {
            user->groups[user->groups_count++] = group->gr_gid;
        }
    }
    (void)fclose(file);
}

bool env_posix_user_find(const char *name, struct env_posix_user *out_user)
{
    FILE *file = fopen("/etc/passwd", "re");
    const struct passwd *entry;

    if (file == NULL) {
        return false;
    }
    do {
        entry = fgetpwent(file);
    } while (entry != NULL && strcmp(entry->pw_name, name) != 0);
    (void)fclose(file);
    if (entry == NULL) {
        return false;
    }
    *out_user = (struct env_posix_user){.uid = entry->pw_uid, .gid = entry->pw_gid};
    find_groups(name, out_user);
    return true;
}

void env_posix_user_set(const struct env_posix_user *user)
{
    current = user != NULL ? *user : (struct env_posix_user){0};
    own_groups_count = getgroups(OWN_GROUPS_MAX, own_groups);
}

static void leave(void)
{
    (void)setfsuid(geteuid());
    (void)setfsgid(getegid());
    (void)syscall(SYS_setgroups, own_groups_count > 0 ? own_groups_count : 0, own_groups);
}

/* The kernel suspends root's file capabilities while the thread has another file system uid.
 * glibc's setgroups() would change all threads. */
static bool enter(void)
{
    bool has_groups = syscall(SYS_setgroups, current.groups_count, current.groups) == 0;

    (void)setfsgid(current.gid);
    (void)setfsuid(current.uid);
    if (has_groups && (gid_t)setfsgid((gid_t)-1) == current.gid &&
        (uid_t)setfsuid((uid_t)-1) == current.uid) {
        return true;
    }
    leave();
    errno = EACCES;
    return false;
}

bool env_posix_user_can(const char *name, int mode)
{
    bool is_allowed;

    if (current.uid == 0) {
        return true;
    }
    if (!enter()) {
        return false;
    }
    is_allowed = faccessat(AT_FDCWD, name, mode, AT_EACCESS) == 0;
    leave();
    return is_allowed;
}

/* -- Paths ------------------------------------------------------------------------------------- */

/* Path resolution, one component at a time. */
struct walk {
    char done[PATH_MAX]; /* A directory, without symbolic links; empty for the root. */
    char rest[PATH_MAX];
    const char *next; /* Points into `rest`. */
};

/* The rest is resolved from a descriptor, because the user may be unable to reach `done`. */
static void stop(const struct walk *walk, struct env_posix_path *path)
{
    path->is_users = true;
    path->name = path->text;
    path->dir = open(walk->done[0] != '\0' ? walk->done : "/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (path->dir < 0) {
        path->error = errno;
    } else if (snprintf(path->text, PATH_MAX, "/proc/self/fd/%d/%s", path->dir, walk->next) >=
               PATH_MAX) {
        path->error = ENAMETOOLONG;
    }
}

/* Replace the next component, a link of `size` bytes, by its target. Returns an errno, or 0. */
static int expand(struct walk *walk, const char *link, size_t size)
{
    char target[PATH_MAX];
    const size_t tail = strlen(walk->next + size) + 1;
    const ssize_t count = readlink(link, target, sizeof target);

    if (count <= 0) {
        return count < 0 ? errno : ENOENT;
    }
    if ((size_t)count + tail > sizeof walk->rest) {
        return ENAMETOOLONG;
    }
    memmove(walk->rest + count, walk->next + size, tail);
    memcpy(walk->rest, target, (size_t)count);
    walk->next = walk->rest;
    if (target[0] == '/') {
        walk->done[0] = '\0';
    }
    return 0;
}

/* A path that leads nowhere stays as it is, so that the caller's own call fails. */
static void resolve(struct walk *walk, bool follows, struct env_posix_path *path)
{
    struct stat status;
    bool is_in_users =
        walk->done[0] != '\0' && stat(".", &status) == 0 && status.st_uid == current.uid;

    for (unsigned links = 0; path->error == 0;) {
        char step[PATH_MAX];
        size_t size;

        walk->next += strspn(walk->next, "/");
        size = strcspn(walk->next, "/");
        if (is_in_users && (size > 2 || strspn(walk->next, ".") < size)) {
            stop(walk, path);
            return;
        }
        if (size == 0 || (!follows && walk->next[size] == '\0')) {
            return;
        }
        if (snprintf(step, PATH_MAX, "%s/%.*s", walk->done, (int)size, walk->next) >= PATH_MAX) {
            path->error = ENAMETOOLONG;
        } else if (lstat(step, &status) != 0) {
            return;
        } else if (!S_ISLNK(status.st_mode)) {
            is_in_users = status.st_uid == current.uid;
            memcpy(walk->done, step, strlen(step) + 1);
            walk->next += size;
        } else if (status.st_uid == current.uid) {
            stop(walk, path);
            return;
        } else {
            path->error = ++links > LINKS_MAX ? ELOOP : expand(walk, step, size);
        }
    }
}

static void find_users_part(struct env_posix_path *path, bool follows)
{
    struct walk walk = {.done = {path->name[0] == '/' ? '\0' : '.'}};

    walk.next = walk.rest;
    if (snprintf(walk.rest, sizeof walk.rest, "%s", path->name) >= (int)sizeof walk.rest) {
        path->error = ENAMETOOLONG;
        return;
    }
    resolve(&walk, follows, path);
}

bool env_posix_user_controls(const char *name)
{
    AUTO(env_posix_path_deinit) struct env_posix_path path = {0};

    env_posix_path_init(&path, name, true);
    return path.is_users || path.error != 0;
}

void env_posix_path_init(struct env_posix_path *path, const char *name, bool follows)
{
    path->name = name;
    path->is_users = path->is_entered = false;
    path->error = 0;
    if (current.uid != 0) {
        find_users_part(path, follows);
    }
}

bool env_posix_path_enter(struct env_posix_path *path)
{
    if (path->error != 0) {
        errno = path->error;
        return false;
    }
    path->is_entered = path->is_users && enter();
    return path->is_entered == path->is_users;
}

void env_posix_path_deinit(struct env_posix_path *path)
{
    const int saved = errno;

    if (path->is_entered) {
        leave();
    }
    if (path->is_users && path->dir >= 0) {
        close(path->dir);
    }
    path->is_users = path->is_entered = false;
    errno = saved;
}
