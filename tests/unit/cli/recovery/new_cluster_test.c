/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/new_cluster.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/auto.h"
#include "base/env_posix.h"
#include "support/reckon_rig.h"
#include "unit/unit.h"

static enum err bring_nothing(void *data, struct env *env, const char *dir, struct error *error)
{
    (void)env;
    assert_int_equal(access(dir, F_OK), 0);
    *(bool *)data = true;
    return error_set(error, ERR_IO, "no archive comes");
}

TEST(a_failure_leaves_no_files_and_keeps_existing_ones)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    static struct reckon_rig rig;
    bool was_filled = false;
    char dir[128], half[160];
    struct new_cluster_options options = {
        .dir = dir, .doing = "making", .on_fill = bring_nothing, .data = &was_filled};
    struct new_cluster made;
    struct error error = {0};

    reckon_rig_init(&rig, RECKON);
    assert_int_equal(env_posix_create(&env), ERR_OK);
    options.env = env;
    snprintf(dir, sizeof dir, "%s/new", rig.dir);
    snprintf(half, sizeof half, "%s.making", dir);
    assert_int_equal(new_cluster_make(&options, &made, &error), ERR_IO);
    assert_string_equal(error.text, "no archive comes");
    assert_true(was_filled);
    assert_int_equal(access(dir, F_OK), -1);
    assert_int_equal(access(half, F_OK), -1);
    assert_int_equal(env_dir_make(env, dir), ERR_OK);
    assert_int_equal(new_cluster_make(&options, &made, &error), ERR_IO);
    assert_int_equal(rmdir(dir), 0); /* It is still there, and empty. */
    assert_int_equal(env_dir_make(env, dir), ERR_OK);
    was_filled = false;
    options.dir = rig.dir;
    assert_int_equal(new_cluster_make(&options, &made, &error), ERR_EXISTS);
    assert_non_null(strstr(error.text, "needs its own directory"));
    assert_false(was_filled);
    reckon_rig_deinit(&rig);
}
