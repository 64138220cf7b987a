/* SPDX-License-Identifier: Apache-2.0 */
#include "support/real_files.h"

#include "base/env_ops.h"

static struct env *real;
static const struct env *full;

static enum err file_open(struct env *env, const char *path, unsigned flags,
    struct env_file **out_file, struct error *error)
{
    return env == full && (flags & ENV_FILE_CREATE) != 0
               ? error_set(error, ERR_NO_SPACE, "%s: the disk is full", path)
               : env_file_open(real, path, flags, out_file, error);
}

/* The POSIX functions for paths do not use their env. */
struct env *real_files_use(struct env *env, struct env *disk)
{
    static struct env_ops ops;

    real = disk;
    ops = *env->ops;
    ops.file_open = file_open;
    ops.path_rename = disk->ops->path_rename;
    ops.path_remove = disk->ops->path_remove;
    ops.path_room = disk->ops->path_room;
    ops.dir_make = disk->ops->dir_make;
    ops.dir_sync = disk->ops->dir_sync;
    ops.dir_list = disk->ops->dir_list;
    env->ops = &ops;
    return env;
}

void real_files_fill(const struct env *env)
{
    full = env;
}
