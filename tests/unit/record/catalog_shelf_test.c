/* SPDX-License-Identifier: Apache-2.0 */
#include "record/catalog_shelf.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/auto.h"
#include "support/record_rig.h"

static struct record_rig rig;

static int begin(void **cmocka_state)
{
    (void)cmocka_state;
    record_rig_init(&rig);
    return 0;
}

static int end(void **cmocka_state)
{
    (void)cmocka_state;
    record_rig_deinit(&rig);
    return 0;
}

static uint32_t blocks_of(uint64_t index, const char *user)
{
    AUTO(catalog_shelf_deinit) struct catalog_shelf shelf = {.log = &rig.log};
    uint32_t blocks;

    assert_int_equal(catalog_shelf_open(&shelf, index), ERR_OK);
    assert_int_equal(
        catalog_shelf_find(&shelf, CATALOG_ACTOR, bytes_of_string(user), &blocks), ERR_OK);
    return blocks;
}

static void entries_without_a_catalog_or_with_a_damaged_one_may_have_anything(void **cmocka_state)
{
    static const uint8_t nonsense[CATALOG_HEAD_SIZE] = {1};
    AUTO(catalog_shelf_deinit) struct catalog_shelf shelf = {.log = &rig.log};
    bool has_effect = false;

    (void)cmocka_state;
    record_rig_fill(&rig, CATALOG_BLOCK);
    rig.user = "bob";
    (void)record_rig_put(&rig, "a", "{}");
    rig.user = "ann";
    record_rig_fill(&rig, CATALOG_ENTRIES + 10);
    assert_int_equal(record_rig_catalog(&rig), 1);
    assert_int_equal(blocks_of(1, "bob"), 2);
    assert_int_equal(blocks_of(CATALOG_ENTRIES, "eve"), 0);
    assert_int_equal(blocks_of(CATALOG_ENTRIES + 1, "eve"), CATALOG_ALL);
    assert_int_equal(catalog_shelf_effect(&shelf, 7, &has_effect), ERR_OK);
    assert_true(has_effect);
    assert_int_equal(catalog_shelf_effect(&shelf, CATALOG_ENTRIES + 1, &has_effect), ERR_NOT_FOUND);
    for (size_t size = 1; size <= sizeof nonsense; size += sizeof nonsense - 1) {
        assert_int_equal(
            rig.log.ops->catalog_put(rig.log.archive, CATALOG_ENTRIES, bytes_of(nonsense, size)),
            ERR_OK);
        assert_int_equal(blocks_of(1, "eve"), CATALOG_ALL);
    }
    assert_int_equal(record_rig_catalog(&rig), 1);
}

static uint64_t passed(uint64_t index, uint64_t revision, uint64_t time_ms)
{
    const struct catalog_stretch bound = {.index = index, .revision = revision, .time_ms = time_ms};
    struct catalog_stretch stretch = {.index = 10, .revision = 10};

    assert_int_equal(catalog_shelf_pass(&rig.log, &bound, &stretch), ERR_OK);
    assert_int_equal(stretch.revision, stretch.index);
    assert_true(stretch.size >= 50 * (stretch.index - 10));
    return stretch.index;
}

static void whole_blocks_are_passed_up_to_an_index_a_revision_or_a_time(void **cmocka_state)
{
    (void)cmocka_state;
    record_rig_fill(&rig, 1000);
    rig.time_ms = 5000;
    record_rig_fill(&rig, 1001);
    rig.time_ms = 2000;
    record_rig_fill(&rig, CATALOG_ENTRIES + 600);
    assert_int_equal(record_rig_catalog(&rig), 1);
    assert_int_equal(passed(UINT64_MAX, UINT64_MAX, UINT64_MAX), CATALOG_ENTRIES);
    assert_int_equal(passed(512, UINT64_MAX, UINT64_MAX), 512);
    assert_int_equal(passed(UINT64_MAX, 511, UINT64_MAX), 256);
    assert_int_equal(passed(UINT64_MAX, UINT64_MAX, 4999), 768);
    assert_int_equal(passed(UINT64_MAX, UINT64_MAX, 999), 10);
    rig.log.last_index = 600;
    assert_int_equal(passed(UINT64_MAX, UINT64_MAX, UINT64_MAX), 512);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            entries_without_a_catalog_or_with_a_damaged_one_may_have_anything, begin, end),
        cmocka_unit_test_setup_teardown(
            whole_blocks_are_passed_up_to_an_index_a_revision_or_a_time, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
