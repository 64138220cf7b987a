/* SPDX-License-Identifier: Apache-2.0 */
/* A container replaces a subPath with a symbolic link while the agent prepares it. */
#include "agent/volumes/volume_disk_linux.h"

#include <fcntl.h>

#include "unit/agent/tmpfs_rig.h"

static bool swaps_after_mkdir, swaps_before_mount;

static void swap(void)
{
    swaps_after_mkdir = swaps_before_mount = false;
    assert_int_equal(chdir(tmpfs_root), 0);
    assert_int_equal(rename("volume/sub", "volume/moved"), 0);
    assert_int_equal(symlink("../dir", "volume/sub"), 0);
    assert_int_equal(chdir("/"), 0);
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): libc's names are reserved. */
int mkdirat(int parent, const char *name, mode_t mode)
{
    int result = (int)syscall(SYS_mkdirat, parent, name, mode);

    if (swaps_after_mkdir) {
        swap();
    }
    return result;
}

int mount(
    const char *source, const char *target, const char *type, unsigned long flags, const void *data)
{
    if (swaps_before_mount) {
        swap();
    }
    return (int)syscall(SYS_mount, source, target, type, flags, data);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */

TEST_WITH(a_link_swapped_in_before_the_mount_has_no_effect, setup, teardown)
{
    assert_int_equal(folder_make(at("volume/sub"), &error), ERR_OK);
    make_file("volume/sub/own");
    swaps_before_mount = true;
    assert_int_equal(volume_disk_sub_path(at("volume"), "sub", at("target"), &error), ERR_OK);
    assert_true(folder_has(at("volume/sub/file")));
    assert_true(folder_has(at("target/own")));
    assert_false(folder_has(at("target/file")));
}

TEST_WITH(a_link_swapped_in_for_a_new_directory_changes_no_mode_outside, setup, teardown)
{
    struct stat outside;

    assert_int_equal(volume_disk_folder(at("volume"), 0777, VOLUME_NO_GROUP, &error), ERR_OK);
    swaps_after_mkdir = true;
    assert_int_not_equal(volume_disk_sub_path(at("volume"), "sub", at("target"), &error), ERR_OK);
    assert_false(swaps_after_mkdir);
    assert_int_equal(stat(at("dir"), &outside), 0);
    assert_int_equal(outside.st_mode & 07777, 0700);
}
