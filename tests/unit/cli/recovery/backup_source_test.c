/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/backup_source.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "support/backup_rig.h"

static struct backup_rig rig;

static int setup(void **state)
{
    (void)state;
    backup_rig_init(&rig, RECKON);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    backup_rig_deinit(&rig);
    return 0;
}

#define RUN(...) reckon_rig_run(&rig.reckon, __VA_ARGS__, NULL)

#define GOLDEN TESTS_DIR "/golden/continuous-backup-1"

/* Copy the golden backup; `out_path` gets its first object that starts with `prefix`. */
static void copy(const char *prefix, char out_path[BACKUP_RIG_PATH_SIZE])
{
    char command[1024];

    snprintf(command, sizeof command, "rm -rf %s; cp -r '%s' %s; cp '%s.key' %s", rig.url, GOLDEN,
        rig.url, GOLDEN, rig.key);
    assert_int_equal(system(command), 0); /* NOLINT(cert-env33-c) */
    assert_true(backup_rig_find(&rig, prefix, out_path) > 0);
}

static void expect_damage(const char *text)
{
    assert_int_equal(RUN("backup", "verify", rig.url, "--backup-key", rig.key), EXIT_CODE_DAMAGED);
    assert_true(strstr(rig.reckon.err, text) != NULL || strstr(rig.reckon.out, text) != NULL);
}

static void a_truncated_object_is_named(void **cmocka_state)
{
    static const char *const kinds[] = {"timeline_", "snapshot_", "part_", "log_"};
    char path[BACKUP_RIG_PATH_SIZE];

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        copy(kinds[i], path);
        assert_int_equal(truncate(path, 35), 0);
        expect_damage(path);
    }
    assert_int_equal(
        RUN("restore", rig.url, "--backup-key", rig.key, "--data", rig.reckon.servers[1].data),
        EXIT_CODE_DAMAGED);
    assert_int_not_equal(access(rig.reckon.servers[1].data, F_OK), 0);
}

static void a_missing_object_is_named(void **cmocka_state)
{
    char path[BACKUP_RIG_PATH_SIZE], second[BACKUP_RIG_PATH_SIZE];

    (void)cmocka_state;
    copy("part_", path);
    assert_int_equal(unlink(path), 0);
    expect_damage("is missing");
    copy("log_", path);
    assert_int_equal(unlink(path), 0);
    assert_true(backup_rig_find(&rig, "log_", second) > 1);
    assert_int_equal(unlink(second), 0);
    expect_damage("is missing");
    assert_int_equal(RUN("restore", rig.url, "--backup-key", rig.key, "--timeline", "1-00000000",
                         "--data", rig.reckon.servers[1].data),
        EXIT_CODE_DAMAGED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_truncated_object_is_named, setup, teardown),
        cmocka_unit_test_setup_teardown(a_missing_object_is_named, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
