/* SPDX-License-Identifier: Apache-2.0 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "state/size_quota.h"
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

enum { VALUE_SIZE = 100000 };

static int put(int number, int name)
{
    static char value[VALUE_SIZE];
    char key[64];

    snprintf(value, sizeof value, "{\"a\":\"%0*d\"}", VALUE_SIZE - 100, 0);
    snprintf(key, sizeof key, "/things//%d", name);
    return reckon_rig_run(&rig, "object", "put", key, "--value", value, DATA(number), NULL);
}

static void start(int number, const char *token, const char *limit)
{
    assert_int_equal(
        reckon_rig_start(&rig, number, token, "--max-state-size", limit, NULL), RECKON_RIG_SERVING);
}

TEST_WITH(the_quota_is_reported_and_lifts_after_a_delete, setup, teardown)
{
    int count = 0;

    start(1, NULL, "1");
    while (count < 20 && put(1, count) == 0) {
        count++;
    }
    assert_int_equal(count, 11);
    assert_non_null(strstr(rig.err, "--max-state-size"));
    reckon_rig_wait(&rig, "StateQuotaExceeded", "object", "get",
        "/events/default/" SIZE_QUOTA_EVENT, DATA(1), NULL);
    assert_int_equal(reckon_rig_figure(&rig, 1, "isOverQuota"), 1);
    assert_int_equal(reckon_rig_run(&rig, "doctor", DATA(1), NULL), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.out, "error    state quota"));

    assert_int_equal(reckon_rig_stop(&rig, 1, SIGTERM), 0);
    start(1, NULL, "1");
    assert_int_equal(put(1, count), EXIT_CODE_FAILED);
    assert_int_equal(reckon_rig_run(&rig, "object", "delete", "/things//0", DATA(1), NULL), 0);
    assert_int_equal(reckon_rig_figure(&rig, 1, "isOverQuota"), 0);
    assert_int_equal(put(1, count), 0);
}

TEST_WITH(servers_with_different_limits_have_the_same_state, setup, teardown)
{
    start(1, NULL, "100");
    for (int i = 0; i < 20; i++) {
        assert_int_equal(put(1, i), 0);
    }
    start(2, reckon_rig_token(&rig, 1), "1");
    reckon_rig_wait(&rig, "", "object", "get", "/things//19", DATA(2), NULL);
    reckon_rig_wait(&rig, "\"role\":\"voter\",\"state\":\"follower\"", "member", "list", "--json",
        DATA(1), NULL);
    reckon_rig_make_leader(&rig, 2);
    reckon_rig_wait(&rig, "StateQuotaExceeded", "object", "get",
        "/events/default/" SIZE_QUOTA_EVENT, DATA(1), NULL);
    assert_int_equal(reckon_rig_figure(&rig, 1, "isOverQuota"), 0);
    assert_int_equal(reckon_rig_figure(&rig, 2, "isOverQuota"), 1);
}
