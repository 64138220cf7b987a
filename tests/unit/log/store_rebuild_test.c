/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <unistd.h>

#include "log/journal_record.h"
#include "log/repair/quarantine.h"
#include "support/store_rig.h"
#include "unit/unit.h"

static struct store_rig rig;

/* Four records: a vote, and one each for the entries 1 to 3. */
static void write_log(bool has_peers)
{
    const struct archive_identity identity = {.server_id = 2};

    store_rig_init(&rig);
    rig.options.rebuilds = true;
    store_rig_open(&rig);
    assert_int_equal(store_set_identity(rig.store, &identity), ERR_OK);
    store_set_repair_state(rig.store, &(struct repair_state){.has_peers = has_peers});
    store_rig_vote(&rig, 7, 3);
    for (uint64_t index = 1; index <= 3; index++) {
        store_rig_write(&rig, index, 7, 1, 100);
    }
    store_rig_close(&rig);
}

static void damage_record(uint64_t number)
{
    store_rig_flip(&rig, "journal-00", number * JOURNAL_BLOCK + JOURNAL_RECORD_HEAD + 30);
}

static void assert_refused(const char *file, const char *advice)
{
    assert_int_equal(store_rig_try_open(&rig), ERR_CORRUPT);
    assert_non_null(strstr(rig.error.text, file));
    assert_non_null(strstr(rig.error.text, advice));
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(quarantine_remove(rig.env, rig.dir), ERR_OK);
    store_rig_deinit(&rig);
    return 0;
}

TEST_WITH(a_single_server_drops_a_flushed_record_only_if_allowed, NULL, teardown)
{
    write_log(false);
    damage_record(4);
    assert_refused("journal-00", "entry 3 (reckon recover --allow-data-loss");
    assert_refused("journal-00", "entry 3");
    rig.options.allows_loss = true;
    store_rig_open(&rig);
    assert_int_equal(store_position(rig.store).index, 2);
}

TEST_WITH(a_single_server_keeps_its_damaged_files_in_place, NULL, teardown)
{
    write_log(false);
    damage_record(2);
    assert_refused("journal-00", "no other server has a copy");
    damage_record(2);
    store_rig_open(&rig);
    assert_int_equal(store_position(rig.store).index, 3);
}

TEST_WITH(a_member_remembers_its_loss_across_restarts, NULL, teardown)
{
    write_log(true);
    damage_record(4);
    for (int i = 0; i < 2; i++) {
        store_rig_open(&rig);
        assert_int_equal(store_position(rig.store).index, 2);
        assert_int_equal(store_repair_state(rig.store)->loss.most.index, 3);
        store_rig_close(&rig);
    }
}

TEST_WITH(a_rebuilt_store_keeps_its_identity_and_vote, NULL, teardown)
{
    write_log(true);
    assert_int_equal(remove(store_rig_path(&rig, "archive")), 0);
    rig.options.rebuilds = false;
    assert_refused("archive is missing", "start the server");
    rig.options.rebuilds = true;
    store_rig_open(&rig);
    assert_int_equal(rig.start.identity.server_id, 2);
    assert_int_equal(rig.start.term, 7);
    assert_int_equal(rig.start.voted_for, 3);
    assert_int_equal(store_repair_state(rig.store)->loss.least.index, 3);
    assert_int_equal(access(store_rig_path(&rig, "damaged-1/journal-00"), F_OK), 0);
}

TEST_WITH(a_damaged_watermark_is_recreated, NULL, teardown)
{
    write_log(true);
    store_rig_flip(&rig, "watermark", 40);
    store_rig_open(&rig);
    assert_int_equal(rig.start.term, 7);
    assert_int_equal(store_position(rig.store).index, 3);
    assert_false(log_loss_exists(&store_repair_state(rig.store)->loss));
}
