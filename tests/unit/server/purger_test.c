/* SPDX-License-Identifier: Apache-2.0 */
#include "server/purger.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/auto.h"
#include "server/data_dir.h"
#include "server/repair/purge_list.h"
#include "support/store_rig.h"

static struct store_rig rig;

static void begin(void)
{
    store_rig_init(&rig);
    store_rig_open(&rig);
}

static void end(struct purger **purger)
{
    store_rig_close(&rig); /* Answers what the purger has under way. */
    purger_destroy(purger);
    store_rig_deinit(&rig);
}

static bool has_file(uint64_t size)
{
    AUTO(buffer_deinit) struct buffer file = {.size_max = 1 << 20};

    posix_world_run_for(&rig.world, 5);
    return data_dir_read(rig.env, rig.dir, DATA_FILE_PURGES, &file, NULL) == ERR_OK &&
           file.size == PURGE_LIST_OVERHEAD + size;
}

static void await_file(uint64_t size)
{
    while (!has_file(size)) {
    }
}

static void what_is_pending_survives_a_restart(void **cmocka_state)
{
    struct purge purge = {.indices = {3, 5}, .count = 2};
    struct purger *purger = NULL;

    (void)cmocka_state;
    begin();
    assert_int_equal(purger_create(rig.env, rig.dir, rig.store, &purger, NULL), ERR_OK);
    assert_int_equal(purger_pending(purger), 0);
    purger_add(purger, &purge);
    assert_int_equal(purger_pending(purger), 2);
    assert_true(purger_has_pending(purger, 1, 3));
    assert_true(purger_has_pending(purger, 4, 5));
    assert_false(purger_has_pending(purger, 4, 4));
    assert_false(purger_has_pending(purger, 6, UINT64_MAX));
    await_file(16);
    store_rig_close(&rig);
    purger_destroy(&purger);
    store_rig_open(&rig);
    assert_int_equal(purger_create(rig.env, rig.dir, rig.store, &purger, NULL), ERR_OK);
    assert_int_equal(purger_pending(purger), 2);
    end(&purger);
}

static void a_damaged_file_erases_nothing(void **cmocka_state)
{
    struct purger *purger = NULL;
    struct error error = {0};

    (void)cmocka_state;
    begin();
    assert_int_equal(
        data_dir_write(rig.env, rig.dir, DATA_FILE_PURGES, bytes_of_string("odd"), NULL), ERR_OK);
    assert_int_equal(purger_create(rig.env, rig.dir, rig.store, &purger, &error), ERR_OK);
    assert_int_equal(purger_pending(purger), 0);
    end(&purger);
}

static void a_long_queue_loses_nothing_and_survives_a_restart(void **cmocka_state)
{
    enum { PURGES = 20 };
    struct purge purge = {.count = PURGE_MAX};
    struct purger *purger = NULL;

    (void)cmocka_state;
    begin();
    assert_int_equal(purger_create(rig.env, rig.dir, rig.store, &purger, NULL), ERR_OK);
    for (uint64_t i = 0; i < PURGES; i++) {
        for (uint64_t k = 0; k < PURGE_MAX; k++) {
            purge.indices[k] = 1 + i * PURGE_MAX + k;
        }
        purger_add(purger, &purge);
    }
    assert_int_equal(purger_pending(purger), PURGES * PURGE_MAX);
    purge.count = 0;
    while (!has_file(8 * PURGES * PURGE_MAX)) {
        purger_add(purger, &purge); /* Without a replica, nothing else saves the file. */
    }
    store_rig_close(&rig);
    purger_destroy(&purger);
    store_rig_open(&rig);
    assert_int_equal(purger_create(rig.env, rig.dir, rig.store, &purger, NULL), ERR_OK);
    assert_int_equal(purger_pending(purger), PURGES * PURGE_MAX);
    end(&purger);
}

/* Without a replica nothing is removed: nobody says that an image holds it. */
static void nothing_is_removed_before_an_image_holds_it(void **cmocka_state)
{
    struct purge purge = {.indices = {1}, .count = 1};
    struct purger *purger = NULL;
    struct run *run;
    struct entry entry;

    (void)cmocka_state;
    begin();
    store_rig_write(&rig, 1, 1, 3, 100);
    store_rig_archive(&rig, 3);
    assert_int_equal(purger_create(rig.env, rig.dir, rig.store, &purger, NULL), ERR_OK);
    purger_add(purger, &purge);
    await_file(8);
    posix_world_run_for(&rig.world, 300);
    assert_int_equal(purger_pending(purger), 1);
    assert_int_equal(store_rig_read(&rig, 1, 1, 1000, &run), ERR_OK);
    run_entry(run, 0, &entry);
    assert_true(entry.body.size > 0);
    run_unref(&run);
    end(&purger);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_pending_survives_a_restart),
        cmocka_unit_test(a_damaged_file_erases_nothing),
        cmocka_unit_test(a_long_queue_loses_nothing_and_survives_a_restart),
        cmocka_unit_test(nothing_is_removed_before_an_image_holds_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
