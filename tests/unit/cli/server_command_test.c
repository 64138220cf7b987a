/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "support/reckon_rig.h"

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

static void wrong_flags_are_named_and_nothing_begins(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(reckon_rig_run(&rig, "server", NULL), EXIT_CODE_USAGE);
    assert_non_null(strstr(rig.err, "--data is required"));
    assert_int_equal(
        reckon_rig_run(&rig, "server", "--data", rig.servers[1].data, "--heartbeat-ms", "0", NULL),
        EXIT_CODE_USAGE);
    assert_non_null(strstr(rig.err, "--heartbeat-ms: 0 is not between 1"));
    assert_int_equal(
        reckon_rig_run(&rig, "server", "--data", rig.servers[1].data, "--listen", "nowhere", NULL),
        EXIT_CODE_USAGE);
    assert_int_equal(reckon_rig_run(&rig, "server", "--data", rig.servers[1].data, "--heartbeat-ms",
                         "300", NULL),
        EXIT_CODE_USAGE);
    assert_non_null(strstr(rig.err, "(300) must be at most half of --election-ms (500)"));
    assert_int_equal(reckon_rig_run(&rig, "server", "--data", rig.servers[2].data, "--listen",
                         "0.0.0.0:0", NULL),
        EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "--advertise"));
    assert_int_equal(reckon_rig_run(&rig, "server", "--data", rig.servers[3].data, "--listen",
                         "127.0.0.1:0", "--join", "reckon1.nonsense", NULL),
        EXIT_CODE_USAGE);
}

static void two_servers_cannot_share_a_directory(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_start_cluster(&rig, 1);
    assert_int_equal(reckon_rig_run(&rig, "server", "--data", rig.servers[1].data, "--listen",
                         "127.0.0.1:0", NULL),
        EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "another process"));
}

/* Otherwise it would be alone, and the others would wait for it. */
static void a_member_comes_back_to_its_place_only(void **cmocka_state)
{
    char token[4096];

    (void)cmocka_state;
    reckon_rig_start_cluster(&rig, 1);
    snprintf(token, sizeof token, "%s", reckon_rig_token(&rig, 1));
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGTERM), 0);
    assert_int_equal(reckon_rig_run(&rig, "server", "--data", rig.servers[1].data, "--listen",
                         "127.0.0.1:0", NULL),
        EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "reckon recover --data"));
    assert_non_null(strstr(rig.err, rig.servers[1].address));
    /* Its own cluster's token does no harm, that of another one was meant for another directory. */
    assert_int_equal(reckon_rig_start(&rig, 1, token, NULL), RECKON_RIG_SERVING);
    assert_int_equal(reckon_rig_start(&rig, 2, NULL, NULL), RECKON_RIG_SERVING);
    assert_int_equal(reckon_rig_stop(&rig, 2, SIGTERM), 0);
    assert_int_equal(
        reckon_rig_run(&rig, "server", "--data", rig.servers[2].data, "--join", token, NULL),
        EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "belongs to a different cluster than the token"));
}

static void who_finds_another_cluster_than_the_tokens_does_not_join_it(void **cmocka_state)
{
    char token[4096];
    const char *address = rig.servers[1].address;

    (void)cmocka_state;
    reckon_rig_start_cluster(&rig, 1);
    snprintf(token, sizeof token, "%s", reckon_rig_token(&rig, 1));
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGTERM), 0);
    memcpy(rig.servers[2].address, address, sizeof rig.servers[2].address);
    assert_int_equal(
        reckon_rig_start(&rig, 2, NULL, "--listen", address, NULL), RECKON_RIG_SERVING);
    assert_int_equal(reckon_rig_run(&rig, "server", "--data", rig.servers[3].data, "--listen",
                         "127.0.0.1:0", "--join", token, NULL),
        EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "reckon server: the cluster rejected the join request: "));
    assert_non_null(strstr(rig.err, "the peer's CA is not the expected one"));
}

/* It would begin a cluster over the log of another one. */
static void a_journal_whose_archive_is_lost_is_damage(void **cmocka_state)
{
    char path[160];

    (void)cmocka_state;
    reckon_rig_start_cluster(&rig, 1);
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGTERM), 0);
    snprintf(path, sizeof path, "%s/archive", rig.servers[1].data);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(
        reckon_rig_run(&rig, "server", "--data", rig.servers[1].data, NULL), EXIT_CODE_DAMAGED);
    assert_non_null(strstr(rig.err, "/archive is missing"));
}

static void a_token_may_stand_in_a_file(void **cmocka_state)
{
    char path[96];
    FILE *file;

    (void)cmocka_state;
    reckon_rig_start_cluster(&rig, 1);
    snprintf(path, sizeof path, "%s/token", rig.dir);
    file = fopen(path, "w");
    assert_non_null(file);
    fprintf(file, "%s\n", reckon_rig_token(&rig, 1));
    assert_int_equal(fclose(file), 0);
    assert_int_equal(reckon_rig_run(&rig, "server", "--data", rig.servers[2].data, "--join",
                         reckon_rig_token(&rig, 1), "--token-file", path, NULL),
        EXIT_CODE_USAGE);
    assert_non_null(strstr(rig.err, "are mutually exclusive"));
    assert_int_equal(
        reckon_rig_start(&rig, 2, NULL, "--token-file", path, NULL), RECKON_RIG_SERVING);
}

static void a_file_with_tokens_of_users_must_be_right(void **cmocka_state)
{
    char path[96];
    FILE *file;

    (void)cmocka_state;
    assert_int_equal(reckon_rig_run(&rig, "server", "--data", rig.servers[1].data,
                         "--token-auth-file", "x", "--api", "off", NULL),
        EXIT_CODE_USAGE);
    assert_non_null(strstr(rig.err, "--token-auth-file has no effect with --api off"));
    snprintf(path, sizeof path, "%s/users", rig.dir);
    assert_int_equal(reckon_rig_run(&rig, "server", "--data", rig.servers[1].data, "--listen",
                         "127.0.0.1:0", "--api", "127.0.0.1:0", "--token-auth-file", path, NULL),
        EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, path));
    file = fopen(path, "w");
    assert_non_null(file);
    fprintf(file, "token,user,uid\ntoken2,user2\n");
    assert_int_equal(fclose(file), 0);
    assert_int_equal(reckon_rig_run(&rig, "server", "--data", rig.servers[2].data, "--listen",
                         "127.0.0.1:0", "--api", "127.0.0.1:0", "--token-auth-file", path, NULL),
        EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "/users: line 2: at least three columns"));
}

static void a_signal_ends_it_in_good_order(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_start_cluster(&rig, 1);
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGINT), 0);
    assert_int_equal(reckon_rig_start(&rig, 1, NULL, NULL), RECKON_RIG_SERVING);
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGTERM), 0);
}

/* How many of the lines that follow in a server's trace begin with their time, and how many do not.
 */
static void count_lines(FILE *trace, int *out_dated, int *out_bare)
{
    char line[1100];

    *out_dated = *out_bare = 0;
    while (fgets(line, sizeof line, trace) != NULL) {
        int size = 0;

        (void)sscanf(line, "%*4d-%*2d-%*2dT%*2d:%*2d:%*2d.%*3dZ info: %n", &size);
        *out_dated += size > 0;
        *out_bare += strncmp(line, "info: ", 6) == 0;
    }
}

static void what_it_says_has_its_time_unless_the_journal_notes_it(void **cmocka_state)
{
    char path[96], stream[64];
    struct stat status;
    int dated, bare;
    FILE *trace;

    (void)cmocka_state;
    snprintf(path, sizeof path, "%s/1.trace", rig.dir);
    reckon_rig_start_cluster(&rig, 1);
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGTERM), 0);
    trace = fopen(path, "r");
    assert_non_null(trace);
    count_lines(trace, &dated, &bare);
    assert_true(dated > 0);
    assert_int_equal(bare, 0);

    assert_int_equal(stat(path, &status), 0);
    snprintf(stream, sizeof stream, "%ju:%ju", (uintmax_t)status.st_dev, (uintmax_t)status.st_ino);
    assert_int_equal(setenv("JOURNAL_STREAM", stream, 1), 0);
    assert_int_equal(reckon_rig_start(&rig, 1, NULL, NULL), RECKON_RIG_SERVING);
    assert_int_equal(unsetenv("JOURNAL_STREAM"), 0);
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGTERM), 0);
    clearerr(trace);
    count_lines(trace, &dated, &bare);
    assert_true(bare > 0);
    assert_int_equal(dated, 0);
    assert_int_equal(fclose(trace), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(wrong_flags_are_named_and_nothing_begins, setup, teardown),
        cmocka_unit_test_setup_teardown(two_servers_cannot_share_a_directory, setup, teardown),
        cmocka_unit_test_setup_teardown(a_member_comes_back_to_its_place_only, setup, teardown),
        cmocka_unit_test_setup_teardown(
            who_finds_another_cluster_than_the_tokens_does_not_join_it, setup, teardown),
        cmocka_unit_test_setup_teardown(a_journal_whose_archive_is_lost_is_damage, setup, teardown),
        cmocka_unit_test_setup_teardown(a_token_may_stand_in_a_file, setup, teardown),
        cmocka_unit_test_setup_teardown(a_file_with_tokens_of_users_must_be_right, setup, teardown),
        cmocka_unit_test_setup_teardown(a_signal_ends_it_in_good_order, setup, teardown),
        cmocka_unit_test_setup_teardown(
            what_it_says_has_its_time_unless_the_journal_notes_it, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
