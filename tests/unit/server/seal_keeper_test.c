/* SPDX-License-Identifier: Apache-2.0 */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "api/encryption/seal_keys.h"
#include "support/reckon_rig.h"
#include "unit/unit.h"

#define DATA "--data", rig.servers[1].data, NULL
#define PLAIN "{\"metadata\":{},\"data\":{\"a\":\"b2xk\"}}"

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

static void start(void)
{
    assert_int_equal(
        reckon_rig_start(&rig, 1, NULL, "--api", "127.0.0.1:0", NULL), RECKON_RIG_SERVING);
}

/* Count the rows of a table, without its header. */
static int count_lines(const char *text)
{
    int lines = -1;

    for (; *text != '\0'; text++) {
        lines += *text == '\n';
    }
    return lines;
}

TEST_WITH(the_leader_encrypts_plaintext_secrets, setup, teardown)
{
    start();
    reckon_rig_wait(&rig, "  0\n", "encryption", "list", DATA); /* The first key. */
    assert_int_equal(
        reckon_rig_run(&rig, "object", "put", "/secrets/default/old", "--value", PLAIN, DATA), 0);
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGTERM), 0);
    start();
    do { /* Wait until no Secret is plaintext. */
        reckon_rig_wait(&rig, "  1\n", "encryption", "list", DATA);
    } while (count_lines(rig.out) != 1);
    assert_int_equal(reckon_rig_run(&rig, "object", "get", "/secrets/default/old", DATA), 0);
    /* The CLI decrypts with the key in the data directory. */
    assert_non_null(strstr(rig.out, "\"b2xk\""));
}

TEST_WITH(the_leader_encrypts_the_annotations_that_an_earlier_release_stored, setup, teardown)
{
    start();
    reckon_rig_wait(&rig, "  0\n", "encryption", "list", DATA);
    assert_int_equal(reckon_rig_run(&rig, "object", "put", "/secrets/default/old", "--value",
                         "{\"metadata\":{\"annotations\":{\"note\":\"hunter2\"}}}", DATA),
        0);
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGTERM), 0);
    start();
    reckon_rig_wait(&rig, "\"note\":\"sealed/1", "log", "show", "--show-changes", DATA);
    assert_int_equal(reckon_rig_run(&rig, "object", "get", "/secrets/default/old", DATA), 0);
    assert_non_null(strstr(rig.out, "\"hunter2\""));
}

/* A cluster without the API has no Secrets to encrypt. */
TEST_WITH(a_server_without_an_api_creates_no_keys, setup, teardown)
{
    reckon_rig_start_cluster(&rig, 1);
    assert_int_equal(reckon_rig_run(&rig, "object", "put", "/a/b/c", DATA), 0);
    assert_int_equal(
        reckon_rig_run(&rig, "object", "list", SEAL_KEYS_GROUP "/" SEAL_KEYS_RESOURCE, DATA), 0);
    assert_string_equal(rig.out, "");
}

TEST_WITH(a_requested_key_is_created, setup, teardown)
{
    start();
    assert_int_equal(reckon_rig_run(&rig, "object", "put",
                         SEAL_KEYS_GROUP "/" SEAL_KEYS_RESOURCE "//0123456789abcdef", "--value",
                         "{\"sealed\":[]}", DATA),
        0);
    reckon_rig_wait(&rig, "sealed/1", "object", "get",
        SEAL_KEYS_GROUP "/" SEAL_KEYS_RESOURCE "//0123456789abcdef", DATA);
}
