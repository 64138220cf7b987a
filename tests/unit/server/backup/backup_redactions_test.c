/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_redactions.h"

#include "support/golden_backup.h"
#include "unit/unit.h"

TEST(the_golden_object_is_read)
{
    AUTO(golden_backup_close) struct golden_backup golden = {0};
    AUTO(buffer_deinit) struct buffer content = {.size_max = 1024};
    const struct backup_place place = {.limit = UINT64_MAX};

    GOLDEN_BACKUP_OPEN(&golden);
    assert_int_equal(
        data_dir_read_path(golden.env, TESTS_DIR "/golden/backup-redaction-1.bin", &content, NULL),
        ERR_OK);
    assert_int_equal(
        backup_redactions_decode(&golden.redactions, buffer_bytes(&content), place), ERR_OK);
    assert_non_null(backup_redactions_find(&golden.redactions, 5));
    for (uint64_t revision = 6; revision <= 10; revision++) {
        assert_int_equal(
            backup_redactions_cover(&golden.redactions, revision), revision >= 7 && revision <= 9);
    }
    content.size--;
    assert_int_equal(
        backup_redactions_decode(&golden.redactions, buffer_bytes(&content), place), ERR_MALFORMED);
}

TEST(the_latest_replacement_wins_in_any_order)
{
    /* A parent that was left at entry 10, and its child. */
    static const struct backup_place places[] = {{.index = 8, .limit = 10},
        {.index = 50, .limit = 10}, {.index = 50, .limit = 10, .is_object = true},
        {.index = 20, .limit = UINT64_MAX}};

    for (unsigned pair = 0; pair < 16; pair++) {
        AUTO(backup_redactions_deinit) struct backup_redactions redactions = {0};
        const uint8_t order[] = {(uint8_t)(pair / 4), (uint8_t)(pair % 4)};

        backup_redactions_init(&redactions);
        for (size_t i = 0; i < 2; i++) {
            assert_int_equal(backup_redactions_add_remains(
                                 &redactions, 5, bytes_of(&order[i], 1), places[order[i]]),
                ERR_OK);
        }
        assert_int_equal(
            backup_redactions_find(&redactions, 5)->body.base[0], order[order[1] > order[0]]);
        assert_int_equal(
            backup_redactions_add_remains(&redactions, 11, bytes_of(order, 1), places[1]), ERR_OK);
        assert_null(backup_redactions_find(&redactions, 11));
    }
}
