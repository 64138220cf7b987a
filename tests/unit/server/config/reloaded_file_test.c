/* SPDX-License-Identifier: Apache-2.0 */
#include "server/config/reloaded_file.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/auto.h"
#include "base/env_posix.h"
#include "base/text.h"
#include "server/data_dir.h"
#include "unit/unit.h"

TEST(the_last_contents_stay_only_while_the_file_is_unreadable)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(reloaded_file_deinit) struct reloaded_file file = {0};
    char path[] = "/tmp/reckon-reloaded-XXXXXX";

    assert_int_equal(env_posix_create(&env), ERR_OK);
    assert_int_equal(close(mkstemp(path)), 0);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(reloaded_file_read(&file, env, path, 8, NULL), ERR_NOT_FOUND);
    assert_int_equal(data_dir_write_path(env, path, bytes_of_string("first"), NULL), ERR_OK);
    assert_int_equal(reloaded_file_read(&file, env, path, 8, NULL), ERR_OK);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(reloaded_file_read(&file, env, path, 8, NULL), ERR_OK);
    assert_true(file.is_stale && text_is(buffer_bytes(&file.text), "first"));
    assert_int_equal(data_dir_write_path(env, path, bytes_of_string("second"), NULL), ERR_OK);
    assert_int_equal(reloaded_file_read(&file, env, path, 8, NULL), ERR_OK);
    assert_true(!file.is_stale && text_is(buffer_bytes(&file.text), "second"));
    assert_int_equal(reloaded_file_read(&file, env, path, 2, NULL), ERR_TOO_BIG);
    assert_int_equal(unlink(path), 0);
    assert_true(reloaded_file_keeps_old(ERR_FORBIDDEN, &(struct error){0}, &file.is_stale));
}
