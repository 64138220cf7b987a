/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_shipper.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "support/backup_rig.h"
#include "support/polling.h"
#include "unit/unit.h"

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
#define DATA(number) "--data", rig.reckon.servers[number].data

static void start_restored(int number)
{
    snprintf(rig.reckon.servers[number].address, sizeof rig.reckon.servers[number].address,
        "%.200s", rig.reckon.servers[1].address);
    assert_int_equal(reckon_rig_start(&rig.reckon, number, NULL, NULL), RECKON_RIG_SERVING);
}

static void await_objects(const char *prefix, size_t count_min, size_t count_max)
{
    time_t start = time(NULL);
    size_t count;

    while ((count = backup_rig_find(&rig, prefix, NULL)) < count_min || count > count_max) {
        assert_true(polling_pause(start));
        assert_int_equal(RUN("status", DATA(1)), 0);
    }
}

TEST_WITH(large_states_are_split_and_old_objects_expire, setup, teardown)
{
    static char text[1 << 20];
    char name[16], first[BACKUP_RIG_PATH_SIZE];

    assert_int_equal(reckon_rig_start(&rig.reckon, 1, NULL, NULL), RECKON_RIG_SERVING);
    memset(text, 'x', sizeof text - 1);
    for (int i = 0; i < 10; i++) {
        snprintf(name, sizeof name, "%d", i);
        (void)backup_rig_put(&rig, 1, name, text);
    }
    assert_int_equal(reckon_rig_stop(&rig.reckon, 1, SIGTERM), 0);
    backup_rig_start(&rig, 1, NULL, NULL);
    backup_rig_await(&rig, 1);
    assert_int_equal(backup_rig_find(&rig, "part_", NULL), 3); /* One has the Merkle hashes. */
    assert_true(backup_rig_find(&rig, "log_", first) >= 2);
    assert_int_equal(reckon_rig_stop(&rig.reckon, 1, SIGTERM), 0);
    assert_int_equal(reckon_rig_start(&rig.reckon, 1, NULL, "--backup-to", rig.url,
                         "--backup-retention", "1s", "--backup-snapshot-interval", "1s", NULL),
        RECKON_RIG_SERVING);
    (void)backup_rig_put(&rig, 1, "last", "");
    backup_rig_await(&rig, 1);
    await_objects(strrchr(first, '/') + 1, 0, 0);
    assert_int_equal(reckon_rig_stop(&rig.reckon, 1, SIGTERM), 0);
    assert_int_equal(backup_rig_restore(&rig, 2, "--to", "2"), EXIT_CODE_FAILED);
    assert_int_equal(backup_rig_restore(&rig, 2, NULL, NULL), 0);
    start_restored(2);
    assert_true(backup_rig_has(&rig, 2, "9") && backup_rig_has(&rig, 2, "last"));
}

TEST_WITH(a_disk_that_was_rolled_back_starts_a_timeline, setup, teardown)
{
    char command[512];

    backup_rig_start(&rig, 1, NULL, NULL);
    backup_rig_await(&rig, 1);
    assert_int_equal(reckon_rig_stop(&rig.reckon, 1, SIGTERM), 0);
    snprintf(command, sizeof command, "cp -a %s %s", rig.reckon.servers[1].data,
        rig.reckon.servers[2].data);
    assert_int_equal(system(command), 0); /* NOLINT(cert-env33-c) */
    backup_rig_start(&rig, 1, NULL, NULL);
    (void)backup_rig_put(&rig, 1, "lost", "");
    backup_rig_await(&rig, 1);
    assert_int_equal(reckon_rig_stop(&rig.reckon, 1, SIGTERM), 0);
    start_restored(2);
    for (int i = 0; i < 8; i++) { /* Longer than the backup, so that only the chain differs. */
        (void)backup_rig_put(&rig, 2, "kept", "");
    }
    assert_int_equal(reckon_rig_stop(&rig.reckon, 2, SIGTERM), 0);
    backup_rig_start(&rig, 2, NULL, NULL);
    backup_rig_await(&rig, 2);
    assert_int_equal(reckon_rig_stop(&rig.reckon, 2, SIGTERM), 0);
    assert_int_equal(backup_rig_find(&rig, "timeline_", NULL), 2);
    assert_int_equal(RUN("backup", "verify", rig.url, "--backup-key", rig.key), 0);
    assert_int_equal(backup_rig_restore(&rig, 3, "--timeline", "1-00000000"), 0);
    start_restored(3);
    assert_true(backup_rig_has(&rig, 3, "lost") && !backup_rig_has(&rig, 3, "kept"));
}

TEST_WITH(a_deleted_snapshot_is_replaced, setup, teardown)
{
    char path[BACKUP_RIG_PATH_SIZE];

    backup_rig_start(&rig, 1, "--backup-snapshot-interval", "1s");
    backup_rig_await(&rig, 1);
    while (backup_rig_find(&rig, "snapshot_", path) > 0) {
        assert_int_equal(unlink(path), 0);
    }
    await_objects("snapshot_", 1, SIZE_MAX);
    assert_int_equal(backup_rig_restore(&rig, 2, NULL, NULL), 0);
}

TEST_WITH(wrong_settings_create_no_cluster, setup, teardown)
{
    assert_int_equal(
        reckon_rig_start(&rig.reckon, 1, NULL, "--backup-to", "ftp://a", NULL), EXIT_CODE_USAGE);
    assert_int_not_equal(access(rig.reckon.servers[1].data, F_OK), 0);
}

static void await_failure(int number, const char *text)
{
    reckon_rig_wait(&rig.reckon, "\"backup\":\"failing\"", "status", "--json", DATA(number), NULL);
    assert_non_null(strstr(rig.reckon.err, text));
}

TEST_WITH(only_one_cluster_continues_a_backup, setup, teardown)
{
    backup_rig_start(&rig, 1, NULL, NULL);
    backup_rig_await(&rig, 1);
    assert_int_equal(reckon_rig_stop(&rig.reckon, 1, SIGTERM), 0);
    for (int i = 2; i <= 3; i++) {
        assert_int_equal(backup_rig_restore(&rig, i, NULL, NULL), 0);
        snprintf(rig.reckon.servers[i].address, sizeof rig.reckon.servers[i].address, "%.200s",
            rig.reckon.servers[1].address);
    }
    backup_rig_start(&rig, 2, NULL, NULL);
    backup_rig_await(&rig, 2);
    assert_int_equal(reckon_rig_stop(&rig.reckon, 2, SIGTERM), 0);
    backup_rig_start(&rig, 3, NULL, NULL);
    await_failure(3, "another cluster has written timeline 2-");
    assert_int_equal(reckon_rig_stop(&rig.reckon, 3, SIGTERM), 0);
    backup_rig_start(&rig, 1, NULL, NULL);
    await_failure(1, "has taken it over");
    assert_int_equal(backup_rig_find(&rig, "timeline_", NULL), 2);
}

TEST_WITH(the_age_survives_a_new_leader, setup, teardown)
{
    char away[BACKUP_RIG_PATH_SIZE];
    time_t start = time(NULL);
    uint64_t age_s;

    backup_rig_start(&rig, 1, NULL, NULL);
    backup_rig_await(&rig, 1);
    assert_int_equal(reckon_rig_stop(&rig.reckon, 1, SIGTERM), 0);
    snprintf(away, sizeof away, "%s.away", rig.url);
    assert_int_equal(rename(rig.url, away), 0);
    assert_int_equal(symlink(rig.key, rig.url), 0); /* The destination is not a directory. */
    backup_rig_start(&rig, 1, NULL, NULL);
    reckon_rig_wait(
        &rig.reckon, "since", "object", "get", "reckon.dev/backuplags//current", DATA(1), NULL);
    age_s = reckon_rig_await_figure(&rig.reckon, 1, "backupAgeSeconds", 2);
    assert_int_equal(reckon_rig_stop(&rig.reckon, 1, SIGTERM), 0);
    backup_rig_start(&rig, 1, NULL, NULL);
    await_failure(1, rig.url);
    assert_true(reckon_rig_figure(&rig.reckon, 1, "backupAgeSeconds") >= age_s);
    assert_int_equal(unlink(rig.url), 0);
    assert_int_equal(rename(away, rig.url), 0);
    while (RUN("object", "get", "reckon.dev/backuplags//current", DATA(1)) == 0) {
        assert_true(polling_pause(start));
    }
}

TEST_WITH(a_cluster_can_return_to_the_same_disk_copy_twice, setup, teardown)
{
    char command[512];

    backup_rig_start(&rig, 1, NULL, NULL);
    backup_rig_await(&rig, 1);
    assert_int_equal(reckon_rig_stop(&rig.reckon, 1, SIGTERM), 0);
    for (int i = 2; i <= 3; i++) {
        snprintf(command, sizeof command, "cp -a %s %s", rig.reckon.servers[1].data,
            rig.reckon.servers[i].data);
        assert_int_equal(system(command), 0); /* NOLINT(cert-env33-c) */
        memcpy(rig.reckon.servers[i].address, rig.reckon.servers[1].address,
            sizeof rig.reckon.servers[1].address);
    }
    for (int i = 1; i <= 3; i++) {
        backup_rig_start(&rig, i, NULL, NULL);
        (void)backup_rig_put(&rig, i, "a", "");
        backup_rig_await(&rig, i);
        assert_int_equal(reckon_rig_stop(&rig.reckon, i, SIGTERM), 0);
        assert_int_equal(backup_rig_find(&rig, "timeline_", NULL), i);
    }
    backup_rig_start(&rig, 2, NULL, NULL); /* A replaced copy does not take the backup back. */
    await_failure(2, "has taken it over");
}

TEST_WITH(an_idle_leader_replaces_a_lost_part_and_fills_a_gap, setup, teardown)
{
    char path[BACKUP_RIG_PATH_SIZE];
    time_t start = time(NULL);

    backup_rig_start(&rig, 1, NULL, NULL);
    for (int i = 0; i < 2; i++) {
        backup_rig_await(&rig, 1);
        (void)backup_rig_put(&rig, 1, "a", "");
    }
    while (backup_rig_find(&rig, "log_", path) > 0 || backup_rig_find(&rig, "part_", path) > 0) {
        assert_int_equal(unlink(path), 0);
    }
    while (backup_rig_restore(&rig, 2, NULL, NULL) != 0) {
        assert_true(polling_pause(start));
    }
    assert_int_equal(RUN("backup", "verify", rig.url, "--backup-key", rig.key), 0);
}

TEST_WITH(a_directory_that_is_unmounted_between_two_probes_gets_no_gap, setup, teardown)
{
    char mounted[BACKUP_RIG_PATH_SIZE], hidden[BACKUP_RIG_PATH_SIZE];

    snprintf(mounted, sizeof mounted, "%s-mounted", rig.url);
    snprintf(hidden, sizeof hidden, "%s-hidden", rig.url);
    backup_rig_start(&rig, 1, NULL, NULL);
    backup_rig_await(&rig, 1);
    assert_int_equal(rename(rig.url, mounted), 0);
    (void)backup_rig_put(&rig, 1, "a", "");
    backup_rig_await(&rig, 1);
    assert_int_equal(rename(rig.url, hidden), 0);
    assert_int_equal(rename(mounted, rig.url), 0);
    (void)backup_rig_put(&rig, 1, "b", "");
    backup_rig_await(&rig, 1);
    assert_int_equal(RUN("backup", "verify", rig.url, "--backup-key", rig.key), 0);
}
