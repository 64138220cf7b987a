/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/snapshot_ca.h"

#include <signal.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/env_posix.h"
#include "server/data_dir.h"
#include "support/golden_file.h"
#include "support/reckon_rig.h"
#include "unit/unit.h"

static struct reckon_rig rig;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_init(&rig, RECKON);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_deinit(&rig);
    return 0;
}

#define DATA(number) "--data", rig.servers[number].data
#define GOLDEN_KEY TESTS_DIR "/golden/snapshot-ca-1.txt"

static char file[128], key[128];

static void save(const char *name, const char *flag)
{
    (void)snprintf(file, sizeof file, "%s/%s", rig.dir, name);
    (void)snprintf(key, sizeof key, "%s/pki/ca.key", rig.servers[1].data);
    assert_int_equal(reckon_rig_run(&rig, "backup", file, DATA(1), flag, NULL), 0);
}

static int restore(int number, const char *flag, const char *key_path)
{
    return reckon_rig_run(&rig, "restore", file, DATA(number), "--advertise",
        rig.servers[1].address, flag, key_path, NULL);
}

static bool has_first_ca(int number)
{
    char first[256];

    assert_int_equal(reckon_rig_run(&rig, "backup", "key", DATA(1), NULL), 0);
    (void)snprintf(first, sizeof first, "%.255s", rig.out);
    assert_int_equal(reckon_rig_run(&rig, "backup", "key", DATA(number), NULL), 0);
    return strcmp(first, rig.out) == 0;
}

TEST_WITH(the_ca_is_kept_only_on_request_and_with_its_key, setup, teardown)
{
    reckon_rig_start_cluster(&rig, 1);
    save("plain", NULL);
    assert_int_equal(restore(2, "--backup-key", key), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "saved without --with-ca"));
    save("online", "--with-ca");
    assert_int_equal(restore(2, "--backup-key", GOLDEN_KEY), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "is not the key of this snapshot"));
    assert_int_equal(restore(2, "--encryption-keys", key), 0);
    assert_false(has_first_ca(2));
    assert_int_equal(restore(3, "--backup-key", key), 0);
    assert_true(has_first_ca(3));
    assert_int_equal(
        reckon_rig_run(&rig, "backup", file, "--with-ca", "--server", rig.servers[1].address, NULL),
        EXIT_CODE_USAGE);
}

TEST_WITH(the_source_of_the_snapshot_is_locked_out, setup, teardown)
{
    reckon_rig_start_cluster(&rig, 1);
    (void)reckon_rig_stop(&rig, 1, SIGTERM);
    save("offline", "--with-ca");
    assert_int_equal(restore(2, "--backup-key", key), 0);
    memcpy(rig.servers[2].address, rig.servers[1].address, sizeof rig.servers[2].address);
    assert_int_equal(reckon_rig_start(&rig, 2, NULL, NULL), RECKON_RIG_SERVING);
    assert_true(reckon_rig_figure(&rig, 2, "id") > 1000);
    assert_int_equal(reckon_rig_figure(&rig, 2, "id") % 1000, 1);
    reckon_rig_wait(&rig, "server-1", "object", "list", "reckon.dev/revocations", DATA(1), NULL);
}

TEST_WITH(the_golden_section_opens, setup, teardown)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(buffer_deinit) struct buffer section = golden_file_read("snapshot-ca-1.bin");
    AUTO(buffer_deinit) struct buffer expected = golden_file_read("snapshot-ca-1.txt");
    struct error error = {0};

    assert_int_equal(env_posix_create(&env), ERR_OK);
    assert_int_equal(data_dir_make(env, rig.dir, NULL), ERR_OK);
    (void)snprintf(file, sizeof file, "%s/archive", rig.dir);
    assert_int_equal(data_dir_write_path(env, file, buffer_bytes(&section), NULL), ERR_OK);
    assert_int_equal(snapshot_ca_extract(env, rig.dir, GOLDEN_KEY, &error), ERR_OK);
    assert_int_equal(reckon_rig_run(&rig, "backup", "key", "--data", rig.dir, NULL), 0);
    assert_memory_equal(rig.out, expected.base, expected.size);
}
