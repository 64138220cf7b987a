/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/host/disk_use_linux.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define FILE_SIZE (1 << 20)
#define SLACK (FILE_SIZE / 2) /* What the file system needs for folders. */

static char dir[] = "/tmp/reckon-use-XXXXXX";

static void write_file(const char *path)
{
    static char content[FILE_SIZE];
    int file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    memset(content, 'x', sizeof content);
    assert_true(file >= 0);
    assert_int_equal(write(file, content, sizeof content), sizeof content);
    assert_int_equal(fsync(file), 0); /* Some file systems give out blocks no earlier. */
    close(file);
}

static void assert_files(uint64_t files)
{
    uint64_t bytes = disk_use_measure(dir);

    assert_in_range(bytes, files * FILE_SIZE, files * FILE_SIZE + SLACK);
}

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    memcpy(dir + sizeof dir - 7, "XXXXXX", 6);
    return mkdtemp(dir) == NULL || chdir(dir) != 0 ? -1 : 0;
}

static int tear_down(void **cmocka_state)
{
    char command[64];

    (void)cmocka_state;
    snprintf(command, sizeof command, "rm -rf %s", dir);
    return chdir("/") == 0 ? system(command) : -1;
}

static void what_lies_in_a_folder_counts_once(void **cmocka_state)
{
    int hole;

    (void)cmocka_state;
    assert_files(0);
    write_file("a");
    assert_int_equal(mkdir("b", 0700), 0);
    write_file("b/c");
    assert_files(2);
    assert_int_equal(link("a", "b/a"), 0);
    assert_int_equal(symlink("/usr", "b/usr"), 0);
    hole = open("hole", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(ftruncate(hole, 64 * FILE_SIZE), 0);
    close(hole);
    assert_files(2);
}

static void a_folder_that_is_not_there_holds_nothing(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(disk_use_measure("none"), 0);
    write_file("a");
    assert_int_equal(disk_use_measure("a"), 0);
}

/* The walk must also return from the depth to the entries that it has yet to read. */
static void files_count_at_any_depth(void **cmocka_state)
{
    enum { DEPTH = 3000, EVERY = 500 };
    uint64_t files;

    (void)cmocka_state;
    for (int i = 1; i <= DEPTH; i++) {
        char name[16];

        assert_int_equal(symlink("d", "before"), 0);
        (void)snprintf(name, sizeof name, "d%d", i % 7);
        assert_int_equal(mkdir(name, 0700), 0);
        assert_int_equal(symlink("d", "after"), 0);
        assert_int_equal(chdir(name), 0);
        if (i % EVERY == 0) {
            write_file("a");
        }
    }
    assert_true(disk_use_count(dir, &files) >= DEPTH / EVERY * FILE_SIZE);
    assert_int_equal(files, 1 + 3 * DEPTH + DEPTH / EVERY);
}

static void too_many_files_count_as_no_less_than_they_take(void **cmocka_state)
{
    uint64_t files;

    (void)cmocka_state;
    write_file("a");
    write_file("b");
    write_file("c");
    assert_int_equal(disk_use_count_up_to(dir, 3, &files), disk_use_measure(dir));
    assert_true(disk_use_count_up_to(dir, 1, &files) >= disk_use_measure(dir));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(what_lies_in_a_folder_counts_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_folder_that_is_not_there_holds_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(files_count_at_any_depth, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            too_many_files_count_as_no_less_than_they_take, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
