/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/folder_linux.h"

#include <errno.h>
#include <fcntl.h>

#include "base/auto.h"
#include "unit/agent/tmpfs_rig.h"

TEST(a_path_is_never_truncated)
{
    char path[FOLDER_PATH_MAX];

    assert_int_equal(folder_path(path, &error, "%s", long_name() + 1), ERR_OK);
    assert_int_equal(folder_path(path, &error, "%s", long_name()), ERR_TOO_BIG);
}

TEST_WITH(only_regular_files_are_read, setup, teardown)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = 64};

    assert_int_equal(folder_read(at("dir"), &text, &error), err_from_errno(EISDIR));
    assert_int_equal(folder_read_inside(at(""), "dir", &text, &error), ERR_MALFORMED);
    assert_int_equal(folder_read_inside(at("missing"), "file", &text, &error), ERR_NOT_FOUND);
    assert_non_null(strstr(error.text, "missing"));
    assert_int_equal(folder_read_inside(at("dir"), "file", &text, &error), ERR_OK);
}

TEST_WITH(a_special_or_huge_file_of_an_image_or_volume_is_refused, setup, teardown)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = 64};

    assert_int_equal(mkfifo(at("dir/fifo"), 0600), 0);
    /* This device has no driver: opening it would fail with ENXIO. */
    assert_int_equal(mknod(at("dir/device"), S_IFCHR | 0600, 0), 0);
    assert_int_equal(symlink("/fifo", at("dir/link")), 0);
    assert_int_equal(symlink("loop", at("dir/loop")), 0);
    assert_int_equal(truncate(at("dir/file"), (off_t)1 << 40), 0);
    assert_int_equal(folder_read_inside(at("dir"), "fifo", &text, &error), ERR_MALFORMED);
    assert_string_equal(error.text, "fifo is not a regular file");
    assert_int_equal(folder_read_inside(at("dir"), "link", &text, &error), ERR_MALFORMED);
    assert_int_equal(folder_read_inside(at("dir"), "device", &text, &error), ERR_MALFORMED);
    assert_int_equal(folder_read_inside(at("dir"), "loop", &text, &error), err_from_errno(ELOOP));
    assert_int_equal(folder_read_inside(at("dir"), "file", &text, &error), ERR_TOO_BIG);
}

TEST_WITH(a_failed_write_keeps_the_old_content, setup, teardown)
{
    static const uint8_t large[1 << 18];
    AUTO(buffer_deinit) struct buffer text = {.size_max = 64};
    const struct bytes small = bytes_of(large, 1);

    assert_int_equal(folder_write(at("missing/file"), small, 0600, true, &error), ERR_NOT_FOUND);
    assert_int_not_equal(folder_write(at("dir"), small, 0600, true, &error), ERR_OK);
    assert_int_equal(
        folder_write(at("dir/file"), bytes_of(large, sizeof large), 0600, true, &error),
        ERR_NO_SPACE);
    assert_int_equal(folder_read(at("dir/file"), &text, &error), ERR_OK);
    assert_int_equal(text.size, 4);
}

TEST_WITH(relative_paths_work_and_a_stale_errno_is_ignored, setup, teardown)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = 64};
    AUTO(folder_close) int previous = open(".", O_PATH | O_CLOEXEC);

    assert_int_equal(chdir(at("")), 0);
    errno = EINTR;
    assert_int_equal(folder_make("a/b", &error), ERR_OK);
    assert_int_equal(folder_write("file", bytes_of("x", 1), 0600, true, &error), ERR_OK);
    assert_int_equal(folder_read("file", &text, &error), ERR_OK);
    assert_int_equal(text.size, 1);
    assert_int_equal(fchdir(previous), 0);
}

TEST_WITH(a_removal_stops_at_a_mount, setup, teardown)
{
    assert_int_equal(folder_remove(at("dir/file/below"), &error), ERR_OK);
    make_tmpfs("dir/mount");
    make_file("dir/mount/file");
    assert_int_not_equal(folder_remove(at("dir"), NULL), ERR_OK);
    assert_int_not_equal(folder_remove(at("dir/mount"), &error), ERR_OK);
    assert_true(folder_has(at("dir/mount/file")));
}

static void on_name(void *count, const char *name)
{
    (void)name;
    ++*(unsigned *)count;
}

TEST_WITH(any_number_of_names_is_listed, setup, teardown)
{
    AUTO(folder_close) int dir = open(at("dir"), O_PATH | O_CLOEXEC);
    unsigned count = 0;

    for (int i = 0; i < 65536; i++) {
        char name[16];

        (void)snprintf(name, sizeof name, "%d", i);
        assert_int_equal(linkat(dir, "file", dir, name, 0), 0);
    }
    assert_int_equal(folder_list(at("dir"), on_name, &count, &error), ERR_OK);
    assert_true(count > 65536);
}

static bool is_durable;

static enum err write_file(void)
{
    return folder_write(at("file"), bytes_of_string("data"), 0600, is_durable, &error);
}

TEST_WITH(only_a_durable_write_needs_to_sync, setup, teardown)
{
    is_durable = true;
    assert_int_equal(with_failing(SYS_fsync, write_file), ERR_IO);
    assert_int_equal(with_failing(SYS_fchmod, write_file), ERR_IO);
    assert_false(folder_has(at("file")));
    assert_needs_descriptors(write_file);
    is_durable = false;
    assert_int_equal(with_failing(SYS_fsync, write_file), ERR_OK);
}

static enum err remove_dir(void)
{
    return folder_remove(at("dir"), &error);
}

TEST_WITH(a_removal_reports_a_shortage_of_descriptors, setup, teardown)
{
    assert_int_equal(folder_make(at("dir/a/b"), &error), ERR_OK);
    assert_needs_descriptors(remove_dir);
    assert_false(folder_has(at("dir")));
}

TEST_WITH(a_read_only_file_system_is_named_as_the_cause, setup, teardown)
{
    make_read_only("");
    assert_int_equal(folder_make(at("dir"), &error), ERR_OK);
    assert_int_equal(folder_make(at("dir/new"), &error), err_from_errno(EROFS));
    assert_int_equal(folder_remove(at("dir"), &error), err_from_errno(EROFS));
}

static enum err remove_file(void)
{
    return folder_remove(at("dir/file"), &error);
}

static void assert_denied(enum err (*action)(void), const char *what)
{
    assert_int_equal(without_capabilities(action), err_from_errno(EACCES));
    assert_non_null(strstr(error.text, what));
    assert_non_null(strstr(error.text, strerror(EACCES)));
}

TEST_WITH(a_directory_that_cannot_be_opened_is_named_as_the_cause, setup, teardown)
{
    assert_int_equal(folder_make(at("dir/private/below"), &error), ERR_OK);
    assert_int_equal(chmod(at(""), 0333), 0);
    assert_int_equal(chmod(at("dir"), 0), 0);
    assert_int_equal(chmod(at("dir/private"), 0), 0);
    is_durable = true;
    assert_denied(write_file, "sync");
    assert_denied(remove_file, "remove");
    assert_denied(remove_dir, "/dir");
    assert_int_equal(chmod(at("dir"), 0444), 0);
    assert_denied(remove_dir, "a directory to remove");
    assert_int_equal(chmod(at("dir"), 0777), 0);
    assert_denied(remove_dir, "private");
    assert_int_equal(chmod(at("dir/private"), 0444), 0);
    assert_denied(remove_dir, "a directory to remove");
}

TEST_WITH(a_removal_fails_if_the_directory_cannot_be_listed, setup, teardown)
{
    assert_int_not_equal(with_failing(SYS_getdents64, remove_dir), ERR_OK);
    assert_true(folder_has(at("dir/file")));
}
