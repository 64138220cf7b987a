/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/restore/used_volumes.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/env_posix.h"
#include "server/data_dir.h"
#include "support/golden_file.h"
#include "unit/unit.h"

TEST(only_an_unmounted_volume_that_is_newer_than_the_record_is_excluded)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(buffer_deinit) struct buffer golden = golden_file_read("used-volumes-1.bin");
    AUTO(buffer_deinit) struct buffer content = {.size_max = DATA_FILE_SIZE_MAX};
    const struct bytes name = bytes_of_string("a");
    char dir[] = "/tmp/reckon-used-XXXXXX", path[64];

    assert_non_null(mkdtemp(dir));
    assert_int_equal(env_posix_create(&env), ERR_OK);
    assert_false(used_volumes_excludes(env, dir, name, 6));
    used_volumes_begin(env, dir, 0);
    assert_false(used_volumes_excludes(env, dir, name, 6));
    used_volumes_begin(env, dir, 5);
    used_volumes_begin(env, dir, 9);
    assert_false(used_volumes_excludes(env, dir, name, 5));
    assert_true(used_volumes_excludes(env, dir, name, 6));
    used_volumes_add(env, dir, name);
    assert_false(used_volumes_excludes(env, dir, name, 6));
    assert_true(used_volumes_excludes(env, dir, bytes_of_string("0"), 6));
    (void)snprintf(path, sizeof path, "%s/used-volumes", dir);
    assert_int_equal(data_dir_read_path(env, path, &content, NULL), ERR_OK);
    assert_true(bytes_are_equal(buffer_bytes(&content), buffer_bytes(&golden)));
    assert_int_equal(folder_remove(dir, &(struct error){0}), ERR_OK);
}

/* A record that lacks a mount would let a lost volume start empty. */
TEST(a_record_that_cannot_be_updated_is_removed)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    char dir[] = "/tmp/reckon-used-XXXXXX", path[64];

    assert_non_null(mkdtemp(dir));
    assert_int_equal(env_posix_create(&env), ERR_OK);
    (void)snprintf(path, sizeof path, "%s/used-volumes", dir);
    assert_int_equal(symlink(path, path), 0); /* Opening it fails. */
    used_volumes_add(env, dir, bytes_of_string("a"));
    assert_int_equal(rmdir(dir), 0);
}
