/* SPDX-License-Identifier: Apache-2.0 */
#include "record/cataloguer.h"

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

/* The entry with which the next catalog ends; it is shelved. */
static uint64_t make_next(struct cataloguer *cataloguer)
{
    assert_int_equal(cataloguer_draft(cataloguer, &rig.log), ERR_OK);
    if (cataloguer->last != 0) {
        assert_int_equal(cataloguer_shelve(cataloguer, rig.log.ops, rig.log.archive), ERR_OK);
    }
    return cataloguer->last;
}

static void the_newest_come_first_then_the_others_from_the_oldest_on(void **cmocka_state)
{
    AUTO(cataloguer_deinit) struct cataloguer cataloguer = {0};

    (void)cmocka_state;
    record_rig_fill(&rig, CATALOG_ENTRIES + 5);
    effects_begin(&rig.effects, CATALOG_ENTRIES + 5);
    record_rig_fill(&rig, 3 * CATALOG_ENTRIES + 5);
    rig.log.effects = &rig.effects;
    assert_int_equal(make_next(&cataloguer), 3 * CATALOG_ENTRIES);
    assert_null(cataloguer.hindsight.replay);
    assert_int_equal(make_next(&cataloguer), CATALOG_ENTRIES);
    assert_int_equal(make_next(&cataloguer), 2 * CATALOG_ENTRIES);
    assert_int_equal(make_next(&cataloguer), 0);
    assert_null(cataloguer.hindsight.replay);
    assert_int_equal(record_rig_catalog(&rig), 0);
}

static void what_happened_before_a_start_is_learnt(void **cmocka_state)
{
    AUTO(cataloguer_deinit) struct cataloguer cataloguer = {0};
    struct operation in_vain = operation_delete("nobody", ANY_REVISION);

    (void)cmocka_state;
    record_rig_fill(&rig, 20);
    assert_int_equal(record_rig_write(&rig, &in_vain, 1), ERR_NOT_FOUND);
    record_rig_fill(&rig, 30);
    effects_begin(&rig.effects, 30);
    rig.log.effects = &rig.effects;
    assert_int_equal(make_next(&cataloguer), 0);
    effects_extend(&rig.effects, &cataloguer.learnt);
    assert_true(effects_has(&rig.effects, 1));
    assert_false(effects_has(&rig.effects, 21));
    assert_int_equal(make_next(&cataloguer), 0);
    assert_false(effects_know(&cataloguer.learnt, 30));
}

static void entries_before_the_oldest_state_get_none(void **cmocka_state)
{
    AUTO(cataloguer_deinit) struct cataloguer cataloguer = {0};

    (void)cmocka_state;
    record_rig_fill(&rig, 100);
    record_rig_chapter(&rig);
    record_rig_fill(&rig, 2 * CATALOG_ENTRIES);
    record_rig_trim(&rig, 101);
    assert_int_equal(make_next(&cataloguer), 2 * CATALOG_ENTRIES);
    assert_int_equal(make_next(&cataloguer), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            the_newest_come_first_then_the_others_from_the_oldest_on, begin, end),
        cmocka_unit_test_setup_teardown(what_happened_before_a_start_is_learnt, begin, end),
        cmocka_unit_test_setup_teardown(entries_before_the_oldest_state_get_none, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
