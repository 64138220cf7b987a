/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/volume_users_linux.h"

#include <stdlib.h>

#include "agent/images/folder_linux.h"
#include "support/yaml_doc.h"
#include "unit/agent/tmpfs_rig.h"

static enum err add(const char *root, const char *pod, const char *mode, const char *claim)
{
    struct volume_part part = {.claim = yaml_doc("{metadata: {%s}}", claim),
        .answer =
            yaml_doc("{metadata: {name: v}, spec: {accessModes: [%s], claimRef: {uid: c}}}", mode)};
    const struct volume_plan plan = {.name = "data", .parts = &part};
    char path[FOLDER_PATH_MAX];

    assert_int_equal(folder_path(path, &error, "%s/%s", root, pod), ERR_OK);
    assert_int_equal(folder_make(path, &error), ERR_OK);
    return volume_users_add(root, pod, &plan, &error);
}

TEST(only_new_users_of_a_volume_are_refused)
{
    char root[] = "/tmp/reckon-users-XXXXXX";

    assert_non_null(mkdtemp(root));
    assert_int_equal(add(root, "a", "ReadWriteOncePod", "uid: other"), ERR_CONFLICT);
    assert_int_equal(
        add(root, "a", "ReadWriteOncePod", "uid: c, deletionTimestamp: t"), ERR_CONFLICT);
    assert_int_equal(add(root, "b", "ReadWriteOncePod", "uid: c"), ERR_OK);
    assert_int_equal(add(root, "a", "ReadWriteOncePod", "uid: c"), ERR_CONFLICT);
    assert_int_equal(add(root, "b", "ReadWriteOncePod", "uid: c, deletionTimestamp: t"), ERR_OK);
    assert_int_equal(add(root, "a", "ReadWriteOnce", "uid: c"), ERR_OK);
    assert_false(volume_users_is_shared(root, "a", bytes_of_string("v"))); /* Not mounted. */
    assert_int_equal(folder_remove(root, &error), ERR_OK);
}

TEST_WITH(a_volume_is_shared_if_another_pod_has_it_mounted, setup, teardown)
{
    const struct bytes name = bytes_of_string("v");

    assert_int_equal(folder_make(at("a/..claims"), &error), ERR_OK);
    assert_int_equal(folder_make(at("a/data"), &error), ERR_OK);
    assert_int_equal(add(tmpfs_root, "a", "ReadWriteOnce", "uid: c"), ERR_OK);
    assert_false(volume_users_is_shared(tmpfs_root, "b", name));
    make_tmpfs("a/data");
    assert_true(volume_users_is_shared(tmpfs_root, "b", name));
    assert_false(volume_users_is_shared(tmpfs_root, "a", name));
    assert_true(volume_users_is_shared(at("unreadable"), "a", name));
}

TEST_WITH(a_user_that_cannot_be_recorded_is_refused, setup, teardown)
{
    struct volume_part part = {.answer = yaml_doc("{metadata: {name: %s}}", long_name())};

    assert_int_equal(volume_users_add(tmpfs_root, "a",
                         &(struct volume_plan){.name = "data", .parts = &part}, &error),
        ERR_TOO_BIG);
    make_file("dir/..claims");
    assert_int_not_equal(add(tmpfs_root, "dir", "ReadWriteOnce", "uid: c"), ERR_OK);
}
