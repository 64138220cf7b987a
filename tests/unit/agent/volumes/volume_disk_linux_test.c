/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/volume_disk_linux.h"

#include <fcntl.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <cmocka.h>

static char dir[64];
static struct error error;

/* Mounts are those of this process' own namespace. */
static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    if (unshare(CLONE_NEWNS) != 0) {
        print_message("this needs the right to mount (root)\n");
        return -1;
    }
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    snprintf(dir, sizeof dir, "/tmp/reckon-volumes-XXXXXX");
    return mkdtemp(dir) == NULL ? -1 : 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    return volume_disk_remove(dir, &error) == ERR_OK ? 0 : -1;
}

static const char *at(const char *name)
{
    static char paths[4][256];
    static int next;

    next = (next + 1) % 4;
    snprintf(paths[next], sizeof paths[next], "%s/%s", dir, name);
    return paths[next];
}

static void assert_content(const char *name, const char *expected)
{
    char text[64] = "";
    int file = open(at(name), O_RDONLY | O_CLOEXEC);
    ssize_t size;

    assert_true(file >= 0);
    size = read(file, text, sizeof text - 1);
    close(file);
    assert_int_equal(size, strlen(expected));
    assert_string_equal(text, expected);
}

static uint32_t mode_of(const char *name)
{
    struct stat about;

    assert_int_equal(stat(at(name), &about), 0);
    return about.st_mode & 07777;
}

static void write_text(const char *name, const char *text)
{
    int file = open(at(name), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);

    assert_true(file >= 0);
    assert_int_equal(write(file, text, strlen(text)), strlen(text));
    close(file);
}

static void folders_have_their_rights_whatever_the_umask(void **cmocka_state)
{
    mode_t before = umask(0077);
    struct stat about;
    (void)cmocka_state;

    assert_int_equal(volume_disk_folder(at("a"), 0777, VOLUME_NO_GROUP, &error), ERR_OK);
    assert_int_equal(volume_disk_folder(at("b"), 0777, 1234, &error), ERR_OK);
    umask(before);
    assert_int_equal(mode_of("a"), 0777);
    assert_int_equal(mode_of("b"), 02777);
    assert_int_equal(stat(at("b"), &about), 0);
    assert_int_equal(about.st_gid, 1234);
    assert_int_equal(volume_disk_folder(at("a"), 0700, VOLUME_NO_GROUP, &error), ERR_OK);
    assert_int_equal(mode_of("a"), 0777);
    assert_int_equal(
        volume_disk_folder(at("none/a"), 0700, VOLUME_NO_GROUP, &error), ERR_NOT_FOUND);
}

static void memory_has_its_size_and_is_mounted_once(void **cmocka_state)
{
    struct statfs about;
    (void)cmocka_state;

    for (int i = 0; i < 2; i++) {
        assert_int_equal(
            volume_disk_memory(at("m"), 1 << 20, 0777, VOLUME_NO_GROUP, &error), ERR_OK);
    }
    assert_int_equal(statfs(at("m"), &about), 0);
    assert_int_equal(about.f_blocks * (uint64_t)about.f_bsize, 1 << 20);
    assert_int_equal(mode_of("m"), 0777);
    assert_int_equal(umount(at("m")), 0);
    assert_int_equal(statfs(at("m"), &about), 0);
    assert_int_not_equal(about.f_blocks * (uint64_t)about.f_bsize, 1 << 20);
}

static void files_change_all_at_once(void **cmocka_state)
{
    static const struct volume_file before[] = {{"a", 0644, {(const uint8_t *)"1", 1}},
        {"sub/b", 0400, {(const uint8_t *)"2", 1}}, {"old", 0644, {NULL, 0}}};
    static const struct volume_file after[] = {
        {"a", 0644, {(const uint8_t *)"3", 1}}, {"sub/c", 0640, {(const uint8_t *)"4", 1}}};
    static const struct volume_file owned[] = {{"a", 0644, {(const uint8_t *)"3", 1}, 33}};
    struct stat about;
    char first[64] = "";
    char second[64] = "";
    int kept;
    char byte;
    (void)cmocka_state;

    assert_int_equal(volume_disk_folder(at("v"), 0755, VOLUME_NO_GROUP, &error), ERR_OK);
    assert_int_equal(volume_disk_files(at("v"), before, 3, VOLUME_NO_GROUP, &error), ERR_OK);
    assert_content("v/a", "1");
    assert_content("v/sub/b", "2");
    assert_int_equal(mode_of("v/a"), 0644);
    assert_int_equal(mode_of("v/sub/b"), 0400);
    assert_true(readlink(at("v/..data"), first, sizeof first - 1) > 0);
    /* The same again changes nothing. */
    assert_int_equal(volume_disk_files(at("v"), before, 3, VOLUME_NO_GROUP, &error), ERR_OK);
    assert_true(readlink(at("v/..data"), second, sizeof second - 1) > 0);
    assert_string_equal(first, second);
    kept = open(at("v/a"), O_RDONLY | O_CLOEXEC);
    assert_int_equal(volume_disk_files(at("v"), after, 2, VOLUME_NO_GROUP, &error), ERR_OK);
    assert_content("v/a", "3");
    assert_content("v/sub/c", "4");
    assert_int_equal(access(at("v/sub/b"), F_OK), -1);
    assert_int_equal(access(at("v/old"), F_OK), -1);
    snprintf(second, sizeof second, "v/%.40s", first);
    assert_int_equal(access(at(second), F_OK), -1);
    assert_int_equal(read(kept, &byte, 1), 1);
    assert_int_equal(byte, '1');
    close(kept);
    /* The same file for another user is another one. */
    assert_int_equal(volume_disk_files(at("v"), owned, 1, VOLUME_NO_GROUP, &error), ERR_OK);
    assert_int_equal(stat(at("v/a"), &about), 0);
    assert_int_equal(about.st_uid, 33);
    assert_int_equal(volume_disk_files(at("v"), after, 1, VOLUME_NO_GROUP, &error), ERR_OK);
    assert_int_equal(stat(at("v/a"), &about), 0);
    assert_int_equal(about.st_uid, 0);
    /* With a group its members may read, whatever the mode says. */
    assert_int_equal(volume_disk_files(at("v"), before, 3, 1234, &error), ERR_OK);
    assert_int_equal(mode_of("v/sub/b"), 0440);
    assert_int_equal(volume_disk_files(at("v"), NULL, 0, VOLUME_NO_GROUP, &error), ERR_OK);
    assert_int_equal(access(at("v/a"), F_OK), -1);
}

static void what_an_interrupted_change_left_is_no_obstacle(void **cmocka_state)
{
    static const struct volume_file files[] = {{"a", 0644, {(const uint8_t *)"1", 1}}};
    char name[64] = "";
    char path[80];
    (void)cmocka_state;

    assert_int_equal(volume_disk_folder(at("v"), 0755, VOLUME_NO_GROUP, &error), ERR_OK);
    assert_int_equal(volume_disk_files(at("v"), files, 1, VOLUME_NO_GROUP, &error), ERR_OK);
    assert_true(readlink(at("v/..data"), name, sizeof name - 1) > 0);
    /* As if it had ended before the link was made, in the middle of a file. */
    assert_int_equal(unlink(at("v/..data")), 0);
    snprintf(path, sizeof path, "v/%.40s/a", name);
    write_text(path, "");
    assert_int_equal(symlink("nowhere", at("v/..data_tmp")), 0);
    assert_int_equal(volume_disk_files(at("v"), files, 1, VOLUME_NO_GROUP, &error), ERR_OK);
    assert_content("v/a", "1");
    assert_int_equal(access(at("v/..data_tmp"), F_OK), -1);
}

static void types_of_host_paths_are_checked_and_made(void **cmocka_state)
{
    char text[256];
    (void)cmocka_state;

    write_text("file", "x");
    assert_int_equal(volume_disk_host_path(dir, "Directory", &error), ERR_OK);
    assert_int_equal(volume_disk_host_path(at("file"), "File", &error), ERR_OK);
    assert_int_equal(volume_disk_host_path("/dev/null", "CharDevice", &error), ERR_OK);
    assert_int_equal(volume_disk_host_path(at("file"), "Directory", &error), ERR_CONFLICT);
    snprintf(text, sizeof text, "hostPath type check failed: %s/file is not a directory", dir);
    assert_string_equal(error.text, text);
    assert_int_equal(volume_disk_host_path(at("none"), "Directory", &error), ERR_CONFLICT);
    assert_int_equal(volume_disk_host_path(at("file"), "Socket", &error), ERR_CONFLICT);
    assert_int_equal(volume_disk_host_path(at("file"), "BlockDevice", &error), ERR_CONFLICT);
    assert_int_equal(volume_disk_host_path(at("file"), "Nonsense", &error), ERR_UNSUPPORTED);
    assert_int_equal(volume_disk_host_path(at("x/y/z"), "DirectoryOrCreate", &error), ERR_OK);
    assert_int_equal(volume_disk_host_path(at("x/y/z"), "Directory", &error), ERR_OK);
    assert_int_equal(volume_disk_host_path(at("x/f"), "FileOrCreate", &error), ERR_OK);
    assert_int_equal(volume_disk_host_path(at("x/f"), "File", &error), ERR_OK);
    assert_int_equal(volume_disk_host_path(at("made"), "", &error), ERR_OK);
    assert_int_equal(volume_disk_host_path(at("made"), "Directory", &error), ERR_OK);
}

static void a_sub_path_stays_in_its_volume(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(mkdir(at("v"), 0755), 0);
    assert_int_equal(mkdir(at("v/in"), 0755), 0);
    write_text("v/in/f", "inside");
    write_text("secret", "outside");
    assert_int_equal(symlink("in", at("v/near")), 0);
    assert_int_equal(symlink("../secret", at("v/out")), 0);
    assert_int_equal(symlink("/etc", at("v/far")), 0);
    assert_int_equal(symlink("..", at("v/up")), 0);
    assert_int_equal(volume_disk_sub_path(at("v"), "near/f", at("t"), &error), ERR_OK);
    assert_content("t", "inside");
    /* Again, and as a folder: what is mounted there is replaced. */
    assert_int_equal(volume_disk_sub_path(at("v"), "near/f", at("t"), &error), ERR_OK);
    assert_int_equal(volume_disk_sub_path(at("v"), "in", at("t"), &error), ERR_OK);
    assert_content("t/f", "inside");
    assert_int_equal(volume_disk_sub_path(at("v"), "a/b/c", at("t"), &error), ERR_OK);
    assert_int_equal(access(at("v/a/b/c"), F_OK), 0);
    write_text("t/g", "new");
    assert_content("v/a/b/c/g", "new");
    assert_int_equal(volume_disk_sub_path(at("v"), "out", at("u"), &error), ERR_FORBIDDEN);
    assert_int_equal(volume_disk_sub_path(at("v"), "far/passwd", at("u"), &error), ERR_FORBIDDEN);
    assert_int_equal(volume_disk_sub_path(at("v"), "up/secret", at("u"), &error), ERR_FORBIDDEN);
    assert_int_equal(volume_disk_sub_path(at("v"), "../secret", at("u"), &error), ERR_FORBIDDEN);
    assert_int_equal(volume_disk_sub_path(at("v"), "up/made", at("u"), &error), ERR_FORBIDDEN);
    assert_int_equal(volume_disk_sub_path(at("v"), "/etc", at("u"), &error), ERR_INVALID);
    assert_int_equal(access(at("made"), F_OK), -1);
    assert_int_equal(access(at("u"), F_OK), -1);
}

static void who_writes_to_a_volume_writes_to_its_sub_paths(void **cmocka_state)
{
    struct stat about;

    (void)cmocka_state;
    assert_int_equal(volume_disk_folder(at("v"), 0777, 3000, &error), ERR_OK);
    assert_int_equal(volume_disk_sub_path(at("v"), "a/b", at("t"), &error), ERR_OK);
    assert_int_equal(stat(at("v/a/b"), &about), 0);
    assert_int_equal(about.st_mode & 07777, 02777);
    assert_int_equal(about.st_gid, 3000);
}

static void removal_takes_mounts_links_and_deep_trees_but_nothing_outside(void **cmocka_state)
{
    int folder;
    (void)cmocka_state;

    assert_int_equal(mkdir(at("v"), 0755), 0);
    assert_int_equal(mkdir(at("kept"), 0755), 0);
    write_text("kept/f", "kept");
    assert_int_equal(symlink(at("kept"), at("v/link")), 0);
    assert_int_equal(volume_disk_memory(at("v/m m"), 0, 0777, VOLUME_NO_GROUP, &error), ERR_OK);
    assert_int_equal(volume_disk_folder(at("v/m m/b"), 0777, VOLUME_NO_GROUP, &error), ERR_OK);
    assert_int_equal(mount(at("kept"), at("v/m m/b"), NULL, MS_BIND, NULL), 0);
    /* Deeper than any path reaches. */
    folder = open(at("v"), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (int i = 0; i < 3000; i++) {
        int next;

        assert_int_equal(mkdirat(folder, "deep", 0755), 0);
        next = openat(folder, "deep", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        assert_true(next >= 0);
        close(folder);
        folder = next;
    }
    close(folder);
    assert_int_equal(volume_disk_remove(at("v"), &error), ERR_OK);
    assert_int_equal(access(at("v"), F_OK), -1);
    assert_content("kept/f", "kept");
    assert_int_equal(volume_disk_remove(at("v"), &error), ERR_OK);
}

static void a_directory_on_another_file_system_is_separate(void **cmocka_state)
{
    (void)cmocka_state;
    assert_true(volume_disk_is_separate("/", "proc"));
    assert_false(volume_disk_is_separate("/proc", "self"));
    assert_false(volume_disk_is_separate("/proc", "missing"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_directory_on_another_file_system_is_separate),
        cmocka_unit_test_setup_teardown(
            folders_have_their_rights_whatever_the_umask, set_up, tear_down),
        cmocka_unit_test_setup_teardown(memory_has_its_size_and_is_mounted_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(files_change_all_at_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            what_an_interrupted_change_left_is_no_obstacle, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            types_of_host_paths_are_checked_and_made, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_sub_path_stays_in_its_volume, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            who_writes_to_a_volume_writes_to_its_sub_paths, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            removal_takes_mounts_links_and_deep_trees_but_nothing_outside, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
