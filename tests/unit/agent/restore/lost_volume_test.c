/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/restore/lost_volume.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/images/folder_linux.h"
#include "agent/restore/used_volumes.h"
#include "base/auto.h"
#include "base/env_posix.h"
#include "schema/undeleted_volume.h"
#include "server/data_dir.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static const struct doc *volume(int created_s, const char *path)
{
    return yaml_doc(
        "{metadata: {creationTimestamp: '1970-01-01T00:00:%02dZ'}, spec: {local: {path: %s}}}",
        created_s, path);
}

TEST(only_a_volume_from_before_the_restore_needs_its_directory)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    char dir[] = "/tmp/reckon-lost-XXXXXX", path[64];

    assert_non_null(mkdtemp(dir));
    assert_int_equal(env_posix_create(&env), ERR_OK);
    assert_int_equal(lost_volume_check(env, dir, volume(9, "persistent/a"), NULL), ERR_OK);
    assert_int_equal(
        data_dir_write(env, dir, DATA_FILE_INCARNATION, bytes_of_string("10500\n"), NULL), ERR_OK);
    assert_int_equal(lost_volume_check(env, dir, volume(9, "persistent/a"), NULL), ERR_GONE);
    assert_int_equal(lost_volume_check(env, dir, volume(10, "persistent/a"), NULL), ERR_OK);
    assert_int_equal(lost_volume_check(env, dir, volume(9, "/persistent/a"), NULL), ERR_OK);
    (void)snprintf(path, sizeof path, "%s/persistent/a", dir);
    assert_int_equal(data_dir_make(env, path, NULL), ERR_OK);
    assert_int_equal(lost_volume_check(env, dir, volume(9, "persistent/a"), NULL), ERR_OK);
    /* Only the first mount may create the directory. */
    used_volumes_begin(env, dir, 5);
    assert_int_equal(lost_volume_check(env, dir, volume(9, "persistent/b"), NULL), ERR_OK);
    assert_int_equal(lost_volume_check(env, dir, volume(9, "persistent/b"), NULL), ERR_OK);
    lost_volume_note_mount(env, dir, volume(9, "persistent/b"));
    assert_int_equal(lost_volume_check(env, dir, volume(9, "persistent/b"), NULL), ERR_GONE);
    assert_int_equal(folder_remove(dir, &(struct error){0}), ERR_OK);
}

TEST(a_damaged_incarnation_file_counts_as_none)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    static const char *const contents[] = {"10500\n", "105x0\n"};
    char dir[] = "/tmp/reckon-lost-XXXXXX";

    assert_non_null(mkdtemp(dir));
    assert_int_equal(env_posix_create(&env), ERR_OK);
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(
            data_dir_write(env, dir, DATA_FILE_INCARNATION, bytes_of_string(contents[i]), NULL),
            ERR_OK);
        assert_int_equal(lost_volume_read_incarnation(env, dir), i == 0 ? 10500 : 0);
    }
    assert_int_equal(folder_remove(dir, &(struct error){0}), ERR_OK);
}

TEST(an_undeleted_volume_predates_a_restore_and_one_without_a_timestamp_does_not)
{
    assert_true(lost_volume_predates(
        yaml_doc("{metadata: {creationTimestamp: '1970-01-01T00:00:20Z', annotations: {%s: a}}}",
            UNDELETED_VOLUME_ANNOTATION),
        10500));
    assert_false(lost_volume_predates(yaml_doc("{metadata: {}}"), 10500));
}

TEST(only_a_path_below_persistent_names_a_directory)
{
    assert_int_equal(lost_volume_directory(volume(0, "persistent/ab/c")).size, 2);
    assert_int_equal(lost_volume_directory(volume(0, "persistent")).size, 0);
    assert_int_equal(lost_volume_directory(volume(0, "other/ab")).size, 0);
}
