/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/volume_disk_linux.h"

#include <errno.h>
#include <sys/vfs.h>

#include "unit/agent/tmpfs_rig.h"

static void assert_fails(enum err err, int code)
{
    assert_int_not_equal(err, ERR_OK);
    if (strstr(error.text, strerror(code)) == NULL) {
        fail_msg("no \"%s\" in \"%s\"", strerror(code), error.text);
    }
}

static void bind_mount(const char *source, const char *target)
{
    assert_int_equal(folder_make(at(source), &error), ERR_OK);
    assert_int_equal(folder_make(at(target), &error), ERR_OK);
    assert_int_equal(mount(at(source), at(target), NULL, MS_BIND, NULL), 0);
}

TEST_WITH(mounts_are_told_from_directories, setup, teardown)
{
    make_tmpfs("mount");
    assert_true(volume_disk_is_separate(tmpfs_root, "mount"));
    assert_false(volume_disk_is_separate(tmpfs_root, "missing"));
    assert_false(volume_disk_is_separate(tmpfs_root, "dir"));
    assert_true(volume_disk_is_mount(at("mount")));
    assert_false(volume_disk_is_mount(at("dir")));
    assert_false(volume_disk_is_mount("missing"));
    assert_false(volume_disk_has_nfs(tmpfs_root));
}

TEST_WITH(a_memory_volume_is_never_unlimited, setup, teardown)
{
    struct statfs about;

    assert_int_equal(volume_disk_memory(at("memory"), 0, 0700, VOLUME_NO_GROUP, &error), ERR_OK);
    assert_int_equal(statfs(at("memory"), &about), 0);
    assert_true(about.f_blocks > 0);
    assert_int_not_equal(
        volume_disk_huge_pages(at("huge"), 3, 0, 0700, VOLUME_NO_GROUP, &error), ERR_OK);
}

TEST_WITH(a_host_path_is_created_only_if_it_is_missing, setup, teardown)
{
    assert_int_equal(volume_disk_host_path(at("new"), "FileOrCreate", &error), ERR_OK);
    assert_fails(volume_disk_host_path(at("missing/file"), "FileOrCreate", &error), ENOENT);
    errno = ENOENT;
    assert_int_equal(volume_disk_host_path(at("new"), "DirectoryOrCreate", &error), ERR_CONFLICT);
    assert_int_equal(volume_disk_host_path(at("new/file"), "FileOrCreate", &error), ERR_CONFLICT);
    assert_int_equal(volume_disk_host_path(at(long_name()), "File", &error), ERR_TOO_BIG);
}

static enum err sub_path(const char *name, const char *target)
{
    return volume_disk_sub_path(at("dir"), name, at(target), &error);
}

TEST_WITH(a_sub_path_that_cannot_be_mounted_names_the_cause, setup, teardown)
{
    assert_fails(volume_disk_sub_path(at("missing"), "a", at("target"), &error), ENOENT);
    assert_int_equal(sub_path(long_name(), "target"), ERR_INVALID);
    assert_fails(sub_path("file/below", "target"), ENOTDIR);
    assert_fails(sub_path("file", "dir"), ENOTEMPTY);
    assert_int_equal(symlink("loop", at("dir/loop")), 0);
    assert_int_equal(sub_path("loop", "target"), ERR_FORBIDDEN);
    assert_int_equal(sub_path("file", "target"), ERR_OK);
    make_read_only("");
    assert_int_equal(sub_path("file", "target"), ERR_OK);
    assert_fails(sub_path("new", "target"), EROFS);
    assert_fails(sub_path("file", "other"), EROFS);
    assert_int_equal(mount(NULL, tmpfs_root, NULL, MS_UNBINDABLE, NULL), 0);
    assert_fails(sub_path("file", "target"), EINVAL);
}

TEST_WITH(a_failed_removal_names_the_cause, setup, teardown)
{
    assert_int_equal(mkdir(at("empty"), 0700), 0);
    assert_fails(volume_disk_check_erasable(at("dir/file/below"), &error), ENOTDIR);
    assert_fails(volume_disk_remove(at("dir/file/below"), &error), ENOTDIR);
    make_read_only("");
    assert_fails(volume_disk_remove(at("dir/file"), &error), EROFS);
    assert_fails(volume_disk_remove(at("dir"), &error), EROFS);
    assert_fails(volume_disk_remove(at("empty"), &error), EROFS);
}

TEST_WITH(a_mount_that_cannot_be_reached_stops_the_removal, setup, teardown)
{
    make_tmpfs("dir/volume/hidden");
    make_tmpfs("dir");
    assert_int_equal(mkdir(at("dir/volume"), 0700), 0);
    assert_fails(volume_disk_remove(at("dir/volume"), &error), ENOENT);
}

/* Under systemd, `/` is shared, so an unmount inside a bind mount also reaches its source. */
static void bind_host_directory(void)
{
    assert_int_equal(mount(NULL, tmpfs_root, NULL, MS_SHARED, NULL), 0);
    make_tmpfs("host/disks/one");
    assert_int_equal(folder_make(at("dir/pod/volume"), &error), ERR_OK);
    assert_int_equal(mount(at("host"), at("dir/pod/volume"), NULL, MS_BIND | MS_REC, NULL), 0);
}

TEST_WITH(a_removal_keeps_the_hosts_mounts_inside_a_volume, setup, teardown)
{
    bind_host_directory();
    assert_int_equal(volume_disk_remove(at("dir/pod"), &error), ERR_OK);
    assert_true(volume_disk_is_mount(at("host/disks/one")));
}

TEST_WITH(a_volume_with_mounts_is_removed_from_a_directory_that_is_bound_twice, setup, teardown)
{
    assert_int_equal(mount(NULL, tmpfs_root, NULL, MS_SHARED, NULL), 0);
    bind_mount("dir", "twin");
    bind_host_directory();
    assert_int_equal(volume_disk_remove(at("twin/pod"), &error), ERR_OK);
    assert_true(volume_disk_is_mount(at("host/disks/one")));
    assert_true(volume_disk_is_mount(at("twin")));
}

TEST_WITH(a_replaced_sub_path_keeps_the_hosts_mounts_inside_it, setup, teardown)
{
    bind_host_directory();
    for (int i = 0; i < 2; i++) {
        assert_int_equal(sub_path("pod/volume/disks", "dir/pod/path"), ERR_OK);
        assert_true(volume_disk_is_mount(at("dir/pod/path/one")));
    }
    assert_int_equal(volume_disk_remove(at("dir/pod"), &error), ERR_OK);
    assert_true(volume_disk_is_mount(at("host/disks/one")));
}

TEST_WITH(only_a_mount_of_the_same_data_prevents_erasure, setup, teardown)
{
    make_tmpfs("other");
    bind_mount("other/dir", "a");
    bind_mount("dir/deleted", "b");
    assert_int_equal(rmdir(at("dir/deleted")), 0);
    assert_int_equal(volume_disk_check_erasable(at("dir"), &error), ERR_OK);
    assert_int_equal(volume_disk_check_erasable(at("other"), &error), ERR_OK);
    assert_int_equal(volume_disk_check_erasable(at("other/dir"), &error), ERR_CONFLICT);
}

static enum err make_volume(void)
{
    (void)rmdir(at("volume"));
    return volume_disk_folder(at("volume"), 0770, 77, &error);
}

TEST_WITH(a_volume_fails_if_its_permissions_cannot_be_set, setup, teardown)
{
    assert_int_equal(with_failing(SYS_fchown, make_volume), ERR_IO);
    assert_int_equal(with_failing(SYS_fchmod, make_volume), ERR_IO);
    assert_needs_descriptors(make_volume);
}

static enum err remove_dir(void)
{
    return volume_disk_remove(at("dir"), &error);
}

static enum err check_dir(void)
{
    return volume_disk_check_erasable(at("dir"), &error);
}

TEST_WITH(a_removal_reports_a_shortage_of_descriptors, setup, teardown)
{
    assert_needs_descriptors(remove_dir);
    assert_false(folder_has(at("dir")));
}

TEST_WITH(nothing_is_erased_if_the_mounts_cannot_be_read, setup, teardown)
{
    assert_int_equal(with_failing(SYS_read, check_dir), ERR_IO);
    make_tmpfs("dir");
    make_file("dir/mounted");
    assert_int_equal(with_failing(SYS_read, remove_dir), ERR_CONFLICT);
    assert_true(folder_has(at("dir/mounted")));
}

static enum err make_memory_volume(void)
{
    return volume_disk_memory(at("dir"), 4096, 0700, VOLUME_NO_GROUP, &error);
}

TEST_WITH(a_memory_volume_needs_a_tmpfs_of_its_own, setup, teardown)
{
    struct statfs about;

    assert_int_equal(with_failing(SYS_mount, make_memory_volume), ERR_IO);
    assert_int_equal(mount("ramfs", at("dir"), "ramfs", 0, NULL), 0);
    assert_int_equal(make_memory_volume(), ERR_OK);
    assert_int_equal(statfs(at("dir"), &about), 0);
    assert_int_equal(about.f_blocks, 1);
}

TEST_WITH(a_host_directory_is_created_with_its_parents_or_names_the_cause, setup, teardown)
{
    assert_int_equal(volume_disk_host_path(at("a/b"), "DirectoryOrCreate", &error), ERR_OK);
    make_read_only("");
    assert_fails(volume_disk_host_path(at("a/c"), "DirectoryOrCreate", &error), EROFS);
}

TEST_WITH(a_sub_path_may_exist_in_part, setup, teardown)
{
    assert_int_equal(mkdir(at("dir/a"), 0700), 0);
    assert_int_equal(sub_path("a/b/c", "target"), ERR_OK);
    assert_true(folder_has(at("dir/a/b/c")));
    assert_int_equal(sub_path("new/../../outside", "other"), ERR_FORBIDDEN);
    assert_false(folder_has(at("outside")));
}

TEST_WITH(a_truncated_path_is_not_taken_for_a_mount, setup, teardown)
{
    char name[FOLDER_PATH_MAX + 16] = "dir";

    make_tmpfs("dir");
    make_tmpfs("dir/mount");
    memset(name + 3, '/', FOLDER_PATH_MAX);
    memcpy(name + 3 + FOLDER_PATH_MAX, "x/mount", sizeof "x/mount");
    assert_false(volume_disk_is_separate(tmpfs_root, name));
    assert_false(volume_disk_is_mount(at(name)));
}

TEST_WITH(a_removal_names_a_missing_permission, setup, teardown)
{
    assert_int_equal(chmod(at("dir"), 0), 0);
    assert_fails(without_capabilities(remove_dir), EACCES);
    error = (struct error){0};
    assert_int_equal(remove_dir(), ERR_OK);
    assert_string_equal(error.text, "");
}

TEST_WITH(a_volume_that_cannot_be_opened_names_the_cause, setup, teardown)
{
    const mode_t mask = umask(0777);
    const enum err err = without_capabilities(make_volume);

    (void)umask(mask);
    assert_fails(err, EACCES);
}
