/* SPDX-License-Identifier: Apache-2.0 */
#include "log/repair/quarantine.h"

#include <limits.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"

struct listing {
    struct env *env;
    const char *dir;
    const char *target; /* NULL deletes the files. */
    enum rebuild_scope scope;
    bool takes_all;
    enum err err;
};

static enum err join(char out_path[PATH_MAX], const char *dir, const char *name)
{
    return snprintf(out_path, PATH_MAX, "%s/%s", dir, name) < PATH_MAX ? ERR_OK : ERR_INVALID;
}

static enum err name_directory(char out_path[PATH_MAX], const char *dir, uint32_t number)
{
    char name[32];

    snprintf(name, sizeof name, QUARANTINE_PREFIX "%u", (unsigned)number);
    return join(out_path, dir, name);
}

static bool is_in_scope(const char *name, enum rebuild_scope scope)
{
    struct bytes text = bytes_of_string(name);

    return text_begins(text, "journal-") ||
           (scope == REBUILD_STORE &&
               (text_begins(text, "volume-") || strcmp(name, "archive") == 0 ||
                   strcmp(name, "archive-lock") == 0));
}

static void take_file(void *data, const char *name)
{
    struct listing *listing = data;
    char from[PATH_MAX], to[PATH_MAX];

    if (listing->err != ERR_OK || !(listing->takes_all || is_in_scope(name, listing->scope))) {
        return;
    }
    listing->err = join(from, listing->dir, name);
    if (listing->err == ERR_OK && listing->target == NULL) {
        listing->err = env_path_remove(listing->env, from);
    } else if (listing->err == ERR_OK) {
        listing->err = join(to, listing->target, name);
        if (listing->err == ERR_OK) {
            listing->err = env_path_rename(listing->env, from, to);
        }
    }
}

static enum err take_files(struct listing *listing)
{
    TRY(env_dir_list(listing->env, listing->dir, take_file, listing));
    return listing->err;
}

/* With a lock file, the offline commands accept the directory. */
static enum err create_directory(struct env *env, const char *dir, const char *path)
{
    AUTO(env_file_close) struct env_file *lock = NULL;
    char lock_path[PATH_MAX];
    enum err err = env_dir_make(env, path);

    if (err == ERR_OK || err == ERR_EXISTS) {
        err = env_dir_sync(env, dir);
    }
    TRY(err);
    TRY(join(lock_path, path, "lock"));
    return env_file_open(env, lock_path, ENV_FILE_CREATE, &lock, NULL);
}

enum err quarantine_move(
    struct env *env, const char *dir, enum rebuild_scope scope, uint32_t number)
{
    char target[PATH_MAX];
    struct listing listing = {.env = env, .dir = dir, .target = target, .scope = scope};

    TRY(name_directory(target, dir, number));
    TRY(create_directory(env, dir, target));
    TRY(take_files(&listing));
    TRY(env_dir_sync(env, target));
    return env_dir_sync(env, dir);
}

enum err quarantine_discard(struct env *env, const char *dir, enum rebuild_scope scope)
{
    TRY(take_files(&(struct listing){.env = env, .dir = dir, .scope = scope}));
    return env_dir_sync(env, dir);
}

static enum err remove_directory(struct env *env, const char *path)
{
    enum err err = take_files(&(struct listing){.env = env, .dir = path, .takes_all = true});

    if (err == ERR_OK) {
        err = env_dir_sync(env, path);
    }
    if (err == ERR_OK) {
        err = env_path_remove(env, path);
    }
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err quarantine_remove(struct env *env, const char *dir)
{
    for (uint32_t number = 1; number <= QUARANTINES_MAX; number++) {
        char path[PATH_MAX];

        TRY(name_directory(path, dir, number));
        TRY(remove_directory(env, path));
    }
    return env_dir_sync(env, dir);
}

struct contents {
    bool has_archive, has_log;
};

static void note_file(void *data, const char *name)
{
    struct contents *contents = data;

    contents->has_archive |= strcmp(name, "archive") == 0;
    contents->has_log |= is_in_scope(name, REBUILD_STORE) && strcmp(name, "archive") != 0 &&
                         strcmp(name, "archive-lock") != 0;
}

bool quarantine_lacks_archive(struct env *env, const char *dir)
{
    struct contents contents = {0};

    return env_dir_list(env, dir, note_file, &contents) == ERR_OK && contents.has_log &&
           !contents.has_archive;
}

bool quarantine_may_have_log(struct env *env, const char *dir)
{
    struct contents contents = {0};

    return env_dir_list(env, dir, note_file, &contents) != ERR_OK || contents.has_log;
}
