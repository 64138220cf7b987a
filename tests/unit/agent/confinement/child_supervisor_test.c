/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/confinement/child_supervisor.h"

#include "support/confinement/child_rig.h"
#include "unit/unit.h"

static struct child_rig rig;
static struct child_supervisor supervisor;

static void on_started(void *data)
{
    (void)data;
}

static enum err on_message(void *data, uint8_t type, struct bytes content)
{
    (void)data, (void)content;
    return type == CHILD_LINK_HEARTBEAT ? ERR_OK : ERR_PROTOCOL;
}

static int setup(void **cmocka_state)
{
    static const struct child_supervisor_hooks hooks = {on_started, on_message, NULL};

    (void)cmocka_state;
    child_rig_init(&rig, INLINE_SCRIPTED);
    supervisor = (struct child_supervisor){.env = rig.env,
        .launcher = &rig.child.launcher.child,
        .observer = inline_child_observer(&rig.child),
        .hooks = &hooks};
    assert_int_equal(child_supervisor_init(&supervisor), ERR_OK);
    child_supervisor_restart(&supervisor);
    child_rig_run(&rig, 10);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    child_supervisor_deinit(&supervisor);
    child_rig_deinit(&rig);
    return 0;
}

TEST_WITH(only_a_silent_child_is_replaced, setup, teardown)
{
    for (int i = 0; i < 20; i++) {
        assert_false(child_rig_is_refused(&rig, CHILD_LINK_HEARTBEAT, bytes_of(NULL, 0)));
    }
    child_rig_run(&rig, CHILD_SUPERVISOR_SILENCE_MS + CHILD_LINK_HEARTBEAT_MS);
    assert_int_equal(rig.child.starts, 2);
    assert_string_equal(
        rig.child.failure, "child failed and will be started again: it stopped responding");
}

TEST_WITH(a_second_ready_message_is_not_believed, setup, teardown)
{
    assert_true(child_rig_is_refused(&rig, CHILD_READY, CHILD_RIG_BYTES("\0\17")));
    assert_int_equal(child_skipped_steps(), 0);
    assert_int_equal(rig.child.starts, 2);
}

TEST_WITH(a_child_that_keeps_crashing_is_started_with_a_back_off, setup, teardown)
{
    for (int ms = 0; ms < 10 * CHILD_SUPERVISOR_DELAY_MAX_MS; ms += 10) {
        inline_child_kill(&rig.child);
        child_rig_run(&rig, 10);
    }
    assert_in_range(rig.child.starts, 10, 20);
    child_supervisor_stop(&supervisor);
    child_rig_run(&rig, CHILD_SUPERVISOR_SILENCE_MS);
    assert_null(rig.child.link);
}
