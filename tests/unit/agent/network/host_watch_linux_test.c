/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/host_watch_linux.h"

#include <sched.h>

#include "agent/network/nftables_linux.h"
#include "agent/network/rtnetlink_linux.h"
#include "base/auto.h"
#include "support/posix_world.h"
#include "unit/unit.h"

static struct posix_world world;
static unsigned seen;
static int calls;

static void on_changed(void *data, unsigned changes)
{
    (void)data;
    seen |= changes;
    calls++;
}

static void run(const char *text)
{
    struct error error;

    assert_int_equal(nftables_run(text, &error), ERR_OK);
}

static void assert_next(unsigned changes)
{
    seen = 0;
    calls = 0;
    posix_world_run_until(&world, &calls, 1);
    assert_int_equal(seen, changes);
}

TEST(changes_are_reported_unless_they_are_our_own_rules)
{
    AUTO(rtnetlink_close) struct rtnetlink rtnetlink = {0};
    struct host_watch *watch;
    struct error error;

    assert_int_equal(unshare(CLONE_NEWNET), 0);
    posix_world_init(&world);
    assert_int_equal(host_watch_create(world.env, on_changed, NULL, &watch, &error), ERR_OK);
    assert_int_equal(
        nftables_run_marked("add table ip reckon\nadd table ip reckon-services\n", &error), ERR_OK);
    run("add table ip other\n");
    assert_next(HOST_CHANGE_OTHER_RULES);
    run("delete table ip reckon\n");
    assert_next(HOST_CHANGE_OTHER_RULES | HOST_CHANGE_NODE_RULES);
    run("flush ruleset\n");
    assert_next(HOST_CHANGE_OTHER_RULES | HOST_CHANGE_SERVICE_RULES);
    assert_int_equal(rtnetlink_open(&rtnetlink, &error), ERR_OK);
    assert_int_equal(rtnetlink_add_bridge(&rtnetlink, "other0", &error), ERR_OK);
    assert_next(HOST_CHANGE_LINKS);
    host_watch_destroy(&watch);
    posix_world_deinit(&world);
}
