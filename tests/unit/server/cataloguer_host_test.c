/* SPDX-License-Identifier: Apache-2.0 */
#include "server/cataloguer_host.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/auto.h"
#include "record/catalog_shelf.h"
#include "support/store_rig.h"

static struct store_rig rig;

static int begin(void **cmocka_state)
{
    (void)cmocka_state;
    store_rig_init(&rig);
    return 0;
}

static int end(void **cmocka_state)
{
    (void)cmocka_state;
    store_rig_deinit(&rig);
    return 0;
}

struct look {
    struct recall_job job;
    uint64_t index;
    bool is_there;
    bool is_done;
};

static enum err look(struct recall_job *job, const struct recall_log *log)
{
    struct look *looking = LIST_ITEM(job, struct look, job);
    AUTO(catalog_shelf_deinit) struct catalog_shelf shelf = {.log = log};
    enum err err = catalog_shelf_open(&shelf, looking->index);

    looking->is_there = shelf.is_there;
    return err;
}

static void on_looked(struct recall_job *job, enum err result)
{
    assert_int_equal(result, ERR_OK);
    LIST_ITEM(job, struct look, job)->is_done = true;
}

static bool has_catalog(struct recall_host *recall, uint64_t index)
{
    struct look looking = {.job = {.run = look, .on_done = on_looked}, .index = index};

    assert_int_equal(recall_host_submit(recall, &looking.job), ERR_OK);
    while (!looking.is_done) {
        posix_world_run_for(&rig.world, 5);
    }
    return looking.is_there;
}

static void write_more(uint64_t after, uint32_t count)
{
    for (uint64_t i = after; i < after + count; i += 1024) {
        store_rig_write(&rig, i + 1, 1, 1024, 50);
        store_rig_archive(&rig, i + 1024);
    }
}

static void old_entries_get_catalogs_and_so_do_those_that_come(void **cmocka_state)
{
    struct recall_host *recall;
    struct cataloguer_host *host;

    (void)cmocka_state;
    rig.options.journal_size = 16u << 20;
    store_rig_open(&rig);
    write_more(0, 2 * CATALOG_ENTRIES + 1024);
    assert_int_equal(recall_host_create(rig.store, &recall), ERR_OK);
    assert_int_equal(cataloguer_host_create(rig.env, rig.store, recall, &host), ERR_OK);
    while (!has_catalog(recall, 2 * CATALOG_ENTRIES)) {
    }
    assert_true(has_catalog(recall, 1));
    assert_false(has_catalog(recall, 3 * CATALOG_ENTRIES));
    cataloguer_host_spoil(host);
    write_more(2 * CATALOG_ENTRIES + 1024, CATALOG_ENTRIES);
    while (!has_catalog(recall, 3 * CATALOG_ENTRIES)) {
    }
    cataloguer_host_close(host);
    recall_host_stop(recall);
    store_rig_close(&rig);
    cataloguer_host_destroy(&host);
    recall_host_destroy(&recall);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            old_entries_get_catalogs_and_so_do_those_that_come, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
