/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets root work in the directories of the server's user, with that user's permissions
 * (docs/internals/decisions/0442-server-user.md).
 *
 * Owner    the user is a setting of the process.
 * Thread   any, once the user is set. Credentials change only for the calling thread.
 * Promise  a name that the user controls is never resolved with root's permissions, and what is
 *          created there belongs to the user.
 */
#ifndef BASE_ENV_POSIX_USER_H
#define BASE_ENV_POSIX_USER_H

#include <limits.h>
#include <stdbool.h>
#include <sys/types.h>

#define ENV_POSIX_USER_GROUPS_MAX 32

struct env_posix_user {
    uid_t uid;
    gid_t gid;
    gid_t groups[ENV_POSIX_USER_GROUPS_MAX]; /* Supplementary groups; further ones are left out. */
    size_t groups_count;
};

/* A path for one system call. */
struct env_posix_path {
    const char *name; /* What to pass to the call. */
    bool is_users;    /* The user controls what the path leads to. */
    bool is_entered;
    int dir;   /* If `is_users`: the last directory that the user cannot replace, or -1. */
    int error; /* An errno that makes env_posix_path_enter() fail, or 0. */
    char text[PATH_MAX];
};

/* Look `name` up in /etc/passwd and /etc/group. NSS is not used, because it may block. */
bool env_posix_user_find(const char *name, struct env_posix_user *out_user);

/* Call this as root, before other threads use files. NULL means no user. */
void env_posix_user_set(const struct env_posix_user *user);

/* Whether the user has the permissions `mode` of access(2). True if no user is set. */
bool env_posix_user_can(const char *name, int mode);

/* Whether the user controls what `name` leads to, through a directory or a symbolic link. */
bool env_posix_user_controls(const char *name);

/* `name` must outlive `path`. `follows` says whether the call follows a final symbolic link. */
void env_posix_path_init(struct env_posix_path *path, const char *name, bool follows);

/* If the path is the user's, take the user's permissions until env_posix_path_deinit(). Returns
 * false and sets errno on failure. */
bool env_posix_path_enter(struct env_posix_path *path);

/* Accepts a zeroed struct, and preserves errno. */
void env_posix_path_deinit(struct env_posix_path *path);

#endif
