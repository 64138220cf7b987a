/* SPDX-License-Identifier: Apache-2.0 */
#include "history/replay/log_indexer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/auto.h"
#include "support/history_rig.h"

static struct history_rig rig;

static int begin(void **cmocka_state)
{
    (void)cmocka_state;
    history_rig_init(&rig);
    return 0;
}

static int end(void **cmocka_state)
{
    (void)cmocka_state;
    history_rig_deinit(&rig);
    return 0;
}

/* The last entry of the next log index, which is then stored. */
static uint64_t make_next(struct log_indexer *log_indexer)
{
    assert_int_equal(log_indexer_draft(log_indexer, &rig.log), ERR_OK);
    if (log_indexer->last != 0) {
        assert_int_equal(log_indexer_store(log_indexer, rig.log.ops, rig.log.archive), ERR_OK);
    }
    return log_indexer->last;
}

static void the_newest_come_first_then_the_others_from_the_oldest_on(void **cmocka_state)
{
    AUTO(log_indexer_deinit) struct log_indexer log_indexer = {0};

    (void)cmocka_state;
    history_rig_fill(&rig, LOG_INDEX_ENTRIES + 5);
    effects_begin(&rig.effects, LOG_INDEX_ENTRIES + 5);
    history_rig_fill(&rig, 3 * LOG_INDEX_ENTRIES + 5);
    rig.log.effects = &rig.effects;
    assert_int_equal(make_next(&log_indexer), 3 * LOG_INDEX_ENTRIES);
    assert_null(log_indexer.entry_outcome.replay);
    assert_int_equal(make_next(&log_indexer), LOG_INDEX_ENTRIES);
    assert_int_equal(make_next(&log_indexer), 2 * LOG_INDEX_ENTRIES);
    assert_int_equal(make_next(&log_indexer), 0);
    assert_null(log_indexer.entry_outcome.replay);
    assert_int_equal(history_rig_log_index(&rig), 0);
}

static void what_happened_before_a_start_is_learnt(void **cmocka_state)
{
    AUTO(log_indexer_deinit) struct log_indexer log_indexer = {0};
    struct operation in_vain = operation_delete("nobody", ANY_REVISION);

    (void)cmocka_state;
    history_rig_fill(&rig, 20);
    assert_int_equal(history_rig_write(&rig, &in_vain, 1), ERR_NOT_FOUND);
    history_rig_fill(&rig, 30);
    effects_begin(&rig.effects, 30);
    rig.log.effects = &rig.effects;
    assert_int_equal(make_next(&log_indexer), 0);
    effects_extend(&rig.effects, &log_indexer.learnt);
    assert_true(effects_has(&rig.effects, 1));
    assert_false(effects_has(&rig.effects, 21));
    assert_int_equal(make_next(&log_indexer), 0);
    assert_false(effects_know(&log_indexer.learnt, 30));
}

static void entries_before_the_oldest_state_get_none(void **cmocka_state)
{
    AUTO(log_indexer_deinit) struct log_indexer log_indexer = {0};

    (void)cmocka_state;
    history_rig_fill(&rig, 100);
    history_rig_snapshot(&rig);
    history_rig_fill(&rig, 2 * LOG_INDEX_ENTRIES);
    history_rig_trim(&rig, 101);
    assert_int_equal(make_next(&log_indexer), 2 * LOG_INDEX_ENTRIES);
    assert_int_equal(make_next(&log_indexer), 0);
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
