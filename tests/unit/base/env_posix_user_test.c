/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_posix_user.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/auto.h"
#include "base/env_posix.h"
#include "unit/unit.h"

enum { ID = 60742 };

static char top[32];
static struct env *env;

/* The user owns data/, but cannot enter its parent. */
static void begin(void)
{
    if (geteuid() != 0) {
        print_message("not tested: this needs root\n");
        skip();
    }
    (void)snprintf(top, sizeof top, "/tmp/reckon-user-XXXXXX");
    assert_non_null(mkdtemp(top));
    assert_int_equal(chdir(top), 0);
    assert_int_equal(
        system("umask 077; mkdir data other; echo a >other/file; chown 60742 data"), 0);
    assert_int_equal(env_posix_create(&env), ERR_OK);
    env_posix_user_set(&(struct env_posix_user){.uid = ID, .gid = ID});
}

static void end(void)
{
    env_posix_user_set(NULL);
    env_posix_destroy(&env);
    assert_int_equal(system("rm -r \"$(pwd)\""), 0);
    assert_int_equal(chdir("/"), 0);
}

static enum err open_file(const char *path, unsigned flags)
{
    AUTO(env_file_close) struct env_file *file = NULL;

    return env_file_open(env, path, flags, &file, NULL);
}

static uid_t owner_of(const char *path)
{
    struct stat status;

    assert_int_equal(lstat(path, &status), 0);
    return status.st_uid;
}

TEST(what_root_creates_in_the_directory_is_the_users)
{
    begin();
    assert_int_equal(symlink("data", "link"), 0);
    assert_int_equal(env_dir_make(env, "data/pki"), ERR_OK);
    assert_int_equal(open_file("other/../link/pki/new", ENV_FILE_CREATE), ERR_OK);
    assert_int_equal(env_path_rename(env, "data/pki/new", "data/key"), ERR_OK);
    assert_int_equal(env_dir_sync(env, "data/pki"), ERR_OK);
    assert_int_equal(owner_of("data/pki"), ID);
    assert_int_equal(owner_of("data/key"), ID);
    assert_int_equal(open_file("data/../beside", ENV_FILE_CREATE), ERR_OK);
    assert_int_equal(owner_of("beside"), 0);
    assert_int_equal(env_path_rename(env, "data", "old"), ERR_OK);
    assert_int_equal(chdir("old"), 0);
    assert_int_equal(open_file("relative", ENV_FILE_CREATE), ERR_OK);
    assert_int_equal(owner_of("relative"), ID);
    assert_int_equal(chdir(top), 0);
    end();
}

TEST(links_and_fifos_do_not_mislead_root)
{
    begin();
    assert_int_equal(system("ln -s $(pwd)/other data/dir; ln -s ../other/file data/soft; "
                            "ln other/file data/hard; mkfifo -m 666 data/fifo; "
                            "ln -s data/dir roots; ln -s other users; chown -h 60742 users; "
                            "ln -s loop loop"),
        0);
    assert_int_equal(open_file("data/soft", 0), ERR_FORBIDDEN);
    assert_int_equal(open_file("data/hard", 0), ERR_FORBIDDEN);
    assert_int_equal(open_file("roots/file", 0), ERR_FORBIDDEN);
    assert_int_equal(open_file("users/file", 0), ERR_FORBIDDEN);
    assert_int_equal(open_file("data/fifo", ENV_FILE_READ_ONLY), ERR_INVALID);
    assert_int_not_equal(open_file("loop", 0), ERR_OK);
    assert_int_equal(env_dir_make(env, "data/dir/new"), ERR_FORBIDDEN);
    assert_int_equal(env_path_remove(env, "data/dir/file"), ERR_FORBIDDEN);
    assert_int_equal(env_path_rename(env, "data/dir/file", "stolen"), ERR_FORBIDDEN);
    assert_int_equal(env_path_rename(env, "data/fifo", "data/dir/file"), ERR_FORBIDDEN);
    assert_false(env_posix_user_can("other/file", R_OK));
    assert_int_equal(open_file("other/file", 0), ERR_OK);
    end();
}

TEST(users_are_found_by_name)
{
    struct env_posix_user user = {.uid = 1};

    assert_true(env_posix_user_find("root", &user));
    assert_int_equal(user.uid, 0);
    assert_false(env_posix_user_find("no such user", &user));
}
