/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/kubelet_paths_linux.h"

#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "agent/volumes/volume_disk_linux.h"
#include "unit/unit.h"

#define SHOWN "./pods/u/volumes/kubernetes.io~local-volume/pv"

static char dir[64];
static struct error error;
static const struct kubelet_path path = {".", "u", KUBELET_LOCAL_VOLUME, "pv"};

/* The directory is a shared mount, as `/` is under systemd. */
static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    if (unshare(CLONE_NEWNS) != 0) {
        print_message("this needs the right to mount (root)\n");
        return -1;
    }
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    memcpy(dir, "/tmp/reckon-paths-XXXXXX", sizeof "/tmp/reckon-paths-XXXXXX");
    assert_non_null(mkdtemp(dir));
    assert_int_equal(mount("tmpfs", dir, "tmpfs", 0, NULL), 0);
    assert_int_equal(mount(NULL, dir, NULL, MS_SHARED, NULL), 0);
    assert_int_equal(chdir(dir), 0);
    assert_int_equal(folder_make("./pods", &error), ERR_OK);
    return folder_make("./data/rows", &error) == ERR_OK ? 0 : -1;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    return chdir("/") == 0 && umount2(dir, MNT_DETACH) == 0 ? rmdir(dir) : -1;
}

TEST_WITH(unbinding_leaves_the_data_and_the_mounts_inside_it, set_up, tear_down)
{
    assert_int_equal(kubelet_paths_bind(&path, "./data", &error), ERR_OK);
    assert_int_equal(kubelet_paths_bind(&path, "./data", &error), ERR_OK);
    assert_true(folder_has(SHOWN "/rows"));
    assert_int_equal(mount("tmpfs", "./data/rows", "tmpfs", 0, NULL), 0);
    assert_int_equal(kubelet_paths_unbind(".", "u", &error), ERR_OK);
    assert_false(folder_has("./pods/u"));
    assert_true(volume_disk_is_mount("./data/rows"));
    assert_int_equal(kubelet_paths_unbind(".", "u", &error), ERR_OK);
}

TEST_WITH(files_that_others_left_are_not_deleted, set_up, tear_down)
{
    assert_int_equal(folder_make(SHOWN "/theirs", &error), ERR_OK);
    assert_int_equal(kubelet_paths_bind(&path, "./data", &error), ERR_OK);
    assert_int_equal(kubelet_paths_unbind(".", "u", &error), ERR_OK);
    assert_true(folder_has(SHOWN "/theirs"));
    assert_true(folder_has("./data/rows"));
}

TEST_WITH(a_failed_mount_leaves_no_directory_that_looks_like_an_empty_volume, set_up, tear_down)
{
    assert_int_equal(kubelet_paths_bind(&path, "./missing", &error), ERR_NOT_FOUND);
    assert_false(folder_has(SHOWN));
}

TEST_WITH(a_name_must_be_one_path_component, set_up, tear_down)
{
    static const char *const names[] = {NULL, "", "..", "a/b"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const struct kubelet_path bad = {".", "u", KUBELET_NFS, names[i]};

        assert_int_equal(kubelet_paths_bind(&bad, "./data", &error), ERR_INVALID);
    }
}
