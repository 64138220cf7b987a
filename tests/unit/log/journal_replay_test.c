/* SPDX-License-Identifier: Apache-2.0 */
#include "log/journal_replay.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/auto.h"
#include "support/journal_rig.h"

static struct journal_rig rig_storage;

/* Three records of one block each, at blocks 1, 2 and 3 of the first slot. */
static int make_rig(void **cmocka_state)
{
    journal_rig_init(&rig_storage, 1);
    assert_int_equal(journal_rig_open(&rig_storage), ERR_OK);
    for (uint64_t i = 1; i <= 3; i++) {
        assert_int_equal(journal_rig_put(&rig_storage, i, 1, 100), ERR_OK);
    }
    *cmocka_state = &rig_storage;
    return 0;
}

static int drop_rig(void **cmocka_state)
{
    journal_rig_deinit(*cmocka_state);
    return 0;
}

#define BLOCK(number) ((uint64_t)(number)*JOURNAL_BLOCK)

static void a_damaged_last_record_is_the_end_of_the_journal(void **cmocka_state)
{
    struct journal_rig *rig = *cmocka_state;

    journal_rig_close(rig);
    journal_rig_rot(rig, "journal-00", BLOCK(3) + 150);
    assert_int_equal(journal_rig_open(rig), ERR_OK);
    assert_int_equal(rig->count, 2);
    assert_int_equal(journal_rig_put(rig, 3, 1, 5000), ERR_OK);
    assert_int_equal(journal_rig_open(rig), ERR_OK);
    assert_int_equal(rig->count, 3);
}

static void a_damaged_record_before_another_one_is_corruption(void **cmocka_state)
{
    struct journal_rig *rig = *cmocka_state;

    journal_rig_close(rig);
    journal_rig_rot(rig, "journal-00", BLOCK(2) + 150);
    assert_int_equal(journal_rig_open(rig), ERR_CORRUPT);
    assert_non_null(strstr(rig->error.text, "journal-00"));
    assert_non_null(strstr(rig->error.text, "8192"));
}

static void a_damaged_head_before_another_record_is_corruption(void **cmocka_state)
{
    struct journal_rig *rig = *cmocka_state;

    journal_rig_close(rig);
    journal_rig_rot(rig, "journal-00", BLOCK(1) + 20);
    assert_int_equal(journal_rig_open(rig), ERR_CORRUPT);
}

static void damage_before_a_record_in_another_slot_is_corruption(void **cmocka_state)
{
    struct journal_rig *rig = *cmocka_state;

    assert_int_equal(journal_rig_put(rig, 4, 1, 3000), ERR_OK);
    assert_int_equal(journal_rig_put(rig, 5, 1, 3000), ERR_OK);
    assert_true(journal_last(rig->journal).offset > BLOCK(4));
    journal_rig_close(rig);
    journal_rig_rot(rig, "journal-00", BLOCK(3) + 150);
    assert_int_equal(journal_rig_open(rig), ERR_CORRUPT);
}

static void the_record_where_replay_starts_must_be_there(void **cmocka_state)
{
    struct journal_rig *rig = *cmocka_state;

    rig->from = journal_last(rig->journal);
    assert_int_equal(journal_rig_open(rig), ERR_OK);
    assert_int_equal(rig->count, 1);
    rig->from.sequence++;
    rig->from.offset += JOURNAL_BLOCK;
    assert_int_equal(journal_rig_open(rig), ERR_CORRUPT);
    rig->from.offset = UINT64_MAX;
    assert_int_equal(journal_rig_open(rig), ERR_CORRUPT);
}

static void a_record_with_a_foreign_predecessor_is_not_taken(void **cmocka_state)
{
    struct journal_rig *rig = *cmocka_state;

    rig->from = rig->positions[0];
    rig->from = journal_last(rig->journal);
    rig->from.checksum ^= 1;
    assert_int_equal(journal_rig_open(rig), ERR_CORRUPT);
}

static enum err refuse(void *data, const struct journal_position *position, struct run *run)
{
    (void)data;
    (void)position;
    (void)run;
    return ERR_CANCELED;
}

static void the_callback_ends_the_replay(void **cmocka_state)
{
    struct journal_rig *rig = *cmocka_state;
    struct journal_options options = {.dir = "/data", .size = rig->size};
    struct journal *journal = NULL;

    journal_rig_close(rig);
    assert_int_equal(
        journal_open(rig->env, &options, &rig->from, refuse, NULL, &journal, NULL), ERR_CANCELED);
    assert_null(journal);
}

static void a_read_only_replay_changes_nothing(void **cmocka_state)
{
    struct journal_rig *rig = *cmocka_state;
    struct journal_options options = {.dir = "/data", .size = rig->size, .is_read_only = true};
    uint64_t writes;

    journal_rig_close(rig);
    journal_rig_rot(rig, "journal-00", BLOCK(3) + 150);
    writes = env_sim_host_disk_writes(rig->host);
    assert_int_equal(
        journal_open(rig->env, &options, &rig->from, refuse, NULL, &rig->journal, NULL),
        ERR_CANCELED);
    assert_true(env_sim_host_disk_writes(rig->host) == writes);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, make_rig, drop_rig)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_damaged_last_record_is_the_end_of_the_journal),
        TEST(a_damaged_record_before_another_one_is_corruption),
        TEST(a_damaged_head_before_another_record_is_corruption),
        TEST(damage_before_a_record_in_another_slot_is_corruption),
        TEST(the_record_where_replay_starts_must_be_there),
        TEST(a_record_with_a_foreign_predecessor_is_not_taken),
        TEST(the_callback_ends_the_replay),
        TEST(a_read_only_replay_changes_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
