/* SPDX-License-Identifier: Apache-2.0 */
/* e2e/quiet_retention searches the files for an expired value. */
#include "server/retention/space_eraser.h"

#include "log/store_impl.h"
#include "support/store_rig.h"
#include "unit/unit.h"

static struct store_rig rig;
static struct space_eraser eraser;

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    store_rig_init(&rig);
    store_rig_open(&rig);
    store_rig_write(&rig, 1, 1, 10, 100);
    store_rig_archive(&rig, 10);
    eraser = (struct space_eraser){.env = rig.env, .store = rig.store};
    assert_int_equal(space_eraser_open(&eraser), ERR_OK);
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    space_eraser_close(&eraser);
    store_rig_deinit(&rig);
    return 0;
}

static bool starts(uint64_t first, uint64_t snapshot)
{
    space_eraser_note_start(&eraser, first, snapshot);
    return eraser.phase != SPACE_ERASER_IDLE;
}

static void finish(void)
{
    while (eraser.phase != SPACE_ERASER_IDLE) {
        posix_world_run_for(&rig.world, 5);
    }
    assert_true(eraser.erasure.is_done);
}

TEST_WITH(a_quiet_server_erases_once_for_each_start_of_its_log, set_up, tear_down)
{
    assert_false(starts(5, 4));
    eraser.is_quiet = true;
    assert_true(starts(5, 4));
    finish();
    assert_false(starts(5, 5)); /* It pauses. */
    eraser.next_ms = 0;
    assert_false(starts(5, 4));
    assert_true(starts(5, 5));
    finish();
}

TEST_WITH(nothing_is_written_to_a_full_disk, set_up, tear_down)
{
    struct store_stat before, after;

    store_stat(rig.store, &before);
    eraser.is_quiet = rig.store->is_full = true;
    assert_true(starts(5, 4));
    posix_world_run_for(&rig.world, 500);
    store_stat(rig.store, &after);
    assert_int_equal(after.write_bytes, before.write_bytes);
    assert_int_equal(eraser.phase, SPACE_ERASER_JOURNAL);
}
