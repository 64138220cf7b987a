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

#include "support/trace_record.h"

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

static void folders_may_be_deeper_than_is_looked(void **cmocka_state)
{
    struct buffer lines;

    (void)cmocka_state;
    write_file("a");
    for (int i = 0; i < 2 * DISK_USE_DEPTH_MAX; i++) {
        assert_int_equal(mkdir("d", 0700), 0);
        assert_int_equal(chdir("d"), 0);
    }
    write_file("a");
    trace_record_start(&lines);
    assert_in_range(disk_use_measure(dir), FILE_SIZE, 2 * FILE_SIZE - 1);
    assert_int_equal(trace_record_count(&lines, "128 levels"), 1);
    trace_record_stop(&lines);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(what_lies_in_a_folder_counts_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_folder_that_is_not_there_holds_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(folders_may_be_deeper_than_is_looked, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
