/* SPDX-License-Identifier: Apache-2.0 */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "server/seal_file.h"
#include "support/reckon_rig.h"
#include "unit/unit.h"

#define DATA "--data", rig.servers[1].data, NULL
#define PLAIN "{\"metadata\":{},\"data\":{\"a\":\"b2xk\"}}"

static struct reckon_rig rig;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_init(&rig, RECKON);
    assert_int_equal(
        reckon_rig_start(&rig, 1, NULL, "--api", "127.0.0.1:0", NULL), RECKON_RIG_SERVING);
    reckon_rig_wait(&rig, "  0\n", "encryption", "list", DATA);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_deinit(&rig);
    return 0;
}

static void put_secret(const char *key)
{
    assert_int_equal(reckon_rig_run(&rig, "object", "put", key, "--value", PLAIN, DATA), 0);
}

TEST_WITH(a_new_key_reencrypts_all_secrets, setup, teardown)
{
    char first[SEAL_KEYS_NAME_MAX];

    (void)snprintf(first, sizeof first, "%.*s", (int)sizeof first - 1, strchr(rig.out, '\n') + 1);
    put_secret("/secrets/default/one");
    put_secret("/secrets/default/two");
    assert_int_equal(reckon_rig_run(&rig, "encryption", "rotate", DATA), 0);
    assert_memory_equal(rig.out, "2 Secrets are encrypted with key ", 33);
    assert_int_equal(reckon_rig_run(&rig, "encryption", "list", DATA), 0);
    assert_non_null(strstr(rig.out, "  2\n"));
    assert_non_null(strstr(rig.out, first)); /* Older backups need it. */
    assert_null(strstr(rig.out, "none"));
}

TEST_WITH(keys_are_printed_for_backups, setup, teardown)
{
    struct seal_keys keys = {0};

    assert_int_equal(reckon_rig_run(&rig, "encryption", "key", DATA), 0);
    assert_int_equal(seal_file_decode(bytes_of_string(rig.out), &keys, NULL), ERR_OK);
    assert_int_equal(keys.count, 1);
    seal_keys_deinit(&keys);
    assert_int_equal(reckon_rig_run(&rig, "encryption", "key", NULL), EXIT_CODE_USAGE);
}

TEST_WITH(a_backup_with_secrets_needs_their_key, setup, teardown)
{
    char backup[96], keys[128], data[96];
    FILE *file;

    snprintf(backup, sizeof backup, "%s/backup", rig.dir);
    snprintf(keys, sizeof keys, "%s/keys", rig.dir);
    snprintf(data, sizeof data, "%s/restored", rig.dir);
    put_secret("/secrets/default/one");
    assert_int_equal(reckon_rig_run(&rig, "backup", backup, DATA), 0);
    assert_non_null(strstr(rig.out, "its Secrets need the key"));
    assert_int_equal(reckon_rig_run(&rig, "encryption", "key", DATA), 0);
    file = fopen(keys, "w");
    assert_non_null(file);
    assert_true(fputs(rig.out, file) >= 0);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(
        reckon_rig_run(&rig, "restore", backup, "--data", data, NULL), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "its Secrets need the key"));
    assert_int_equal(
        reckon_rig_run(&rig, "restore", backup, "--data", data, "--encryption-keys", backup, NULL),
        EXIT_CODE_FAILED);
    assert_int_equal(
        reckon_rig_run(&rig, "restore", backup, "--data", data, "--encryption-keys", keys, NULL),
        0);
    /* The cluster's own CA key decrypts the backup's Secrets; another cluster's does not. */
    snprintf(keys, sizeof keys, "%s/pki/ca.key", data);
    snprintf(data, sizeof data, "%s/again", rig.dir);
    assert_int_equal(
        reckon_rig_run(&rig, "restore", backup, "--data", data, "--encryption-keys", keys, NULL),
        EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "its Secrets need the key"));
    snprintf(keys, sizeof keys, "%s/pki/ca.key", rig.servers[1].data);
    assert_int_equal(
        reckon_rig_run(&rig, "restore", backup, "--data", data, "--encryption-keys", keys, NULL),
        0);
    snprintf(data, sizeof data, "%s/lost", rig.dir);
    assert_int_equal(reckon_rig_run(&rig, "restore", backup, "--data", data, "--yes", NULL), 0);
}
