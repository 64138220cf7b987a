/* SPDX-License-Identifier: Apache-2.0 */
/* These tests run a real server with a file as its witness. */
#include "server/proofs/witness_keeper.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "support/polling.h"
#include "support/reckon_rig.h"
#include "unit/server/proofs/cosignature_sample.h"
#include "unit/unit.h"

#define DATA "--data", rig.servers[1].data

static struct reckon_rig rig;
static char path[96];

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_init(&rig, RECKON);
    (void)snprintf(path, sizeof path, "%s/witness", rig.dir);
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_deinit(&rig);
    return 0;
}

static void start(void)
{
    assert_int_equal(
        reckon_rig_start(&rig, 1, NULL, "--witness", path, "--witness-entries", "1", NULL),
        RECKON_RIG_SERVING);
}

static void put(int count)
{
    for (int i = 0; i < count; i++) {
        assert_int_equal(
            reckon_rig_run(&rig, "object", "put", "/configmaps/default/a", DATA, NULL), 0);
    }
}

static void copy(const char *from, const char *to)
{
    char command[512];

    (void)snprintf(command, sizeof command, "rm -rf %s && cp -a %s %s", to, from, to);
    assert_int_equal(system(command), 0);
}

/* Wait until the witness has accepted a checkpoint of the whole log. */
static void await_all(void)
{
    time_t start = time(NULL);

    while (
        reckon_rig_figure(&rig, 1, "witnessIndex") != reckon_rig_figure(&rig, 1, "appliedIndex")) {
        assert_true(polling_pause(start));
    }
}

TEST_WITH(checkpoints_are_published_and_prove_the_log, set_up, tear_down)
{
    start();
    await_all();
    put(3);
    await_all();
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGTERM), 0);
    start();
    put(3);
    await_all();
    assert_int_equal(reckon_rig_run(&rig, "log", "verify", "--since", path, DATA, NULL), 0);
    assert_non_null(strstr(rig.out, ", consistent with "));
    assert_int_equal(reckon_rig_run(&rig, "log", "prove", "4", "--since", path, DATA, NULL), 0);
}

TEST_WITH(a_truncated_or_diverged_log_is_detected, set_up, tear_down)
{
    char before[128];
    uint64_t last;

    (void)snprintf(before, sizeof before, "%s/before", rig.dir);
    start();
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGTERM), 0);
    copy(rig.servers[1].data, before);
    start();
    put(20);
    await_all();
    last = reckon_rig_figure(&rig, 1, "witnessIndex");
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGTERM), 0);
    copy(before, rig.servers[1].data);

    start();
    reckon_rig_wait(&rig, "contradicts", "status", DATA, NULL);
    assert_true(reckon_rig_figure(&rig, 1, "appliedIndex") < last);
    put(40); /* Different entries than before. */
    reckon_rig_wait(&rig, "contradicts", "status", DATA, NULL);
    assert_non_null(strstr(rig.err, "is inconsistent with the witness's checkpoint"));
    assert_int_equal(reckon_rig_figure(&rig, 1, "witnessIndex"), 0);
    assert_int_equal(reckon_rig_run(&rig, "log", "verify", "--since", path, DATA, NULL), 4);
}

/* The size that a witness reports is unsigned, so a wrong one must not stop later attempts. */
TEST_WITH(a_repaired_witness_is_retried, set_up, tear_down)
{
    char before[128];

    (void)snprintf(before, sizeof before, "%s/before", rig.dir);
    start();
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGTERM), 0);
    copy(rig.servers[1].data, before);
    start();
    put(20);
    await_all();
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGTERM), 0);
    copy(before, rig.servers[1].data);
    start();
    reckon_rig_wait(&rig, "contradicts", "status", DATA, NULL);
    assert_int_equal(unlink(path), 0);
    await_all();
}

/* A file lease blocks the server's open(), which simulates a hanging disk. */
TEST_WITH(a_witness_is_unavailable_while_its_disk_hangs, set_up, tear_down)
{
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

    assert_true(fd >= 0);
    /* Sent when another process opens the file. */
    assert_ptr_not_equal(signal(SIGIO, SIG_IGN), SIG_ERR);
    assert_int_equal(fcntl(fd, F_SETLEASE, F_WRLCK), 0);
    start();
    reckon_rig_wait(&rig, "away", "status", DATA, NULL);
    assert_int_equal(fcntl(fd, F_SETLEASE, F_UNLCK), 0);
    assert_int_equal(close(fd), 0);
    await_all();
}

TEST(a_key_must_be_valid_and_needs_an_http_witness)
{
    assert_null(witness_keeper_problem(NULL, NULL));
    assert_null(witness_keeper_problem("https://witness.example", SAMPLE_KEY));
    assert_non_null(witness_keeper_problem("https://witness.example", "x" SAMPLE_KEY));
    assert_non_null(witness_keeper_problem("/mnt/checkpoints", SAMPLE_KEY));
    assert_non_null(witness_keeper_problem(NULL, SAMPLE_KEY));
}
