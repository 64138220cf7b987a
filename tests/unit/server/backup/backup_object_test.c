/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_object.h"

#include "base/auto.h"
#include "support/golden_file.h"
#include "unit/unit.h"

#define NAME "log_2-9f3a01bc_000000000020_11_35_1790000000000_00000000000000ff"

TEST(only_canonical_names_are_read)
{
    static const char *const others[] = {"", "log", (NAME "_"), (NAME ".tmp"), ("x" NAME),
        "log_2-9f3a01bc_20_11_35_1790000000000_00000000000000ff",
        "log_2-9f3a01bc_000000000020_21_35_1790000000000_00000000000000ff",
        "log_0-9f3a01bc_000000000020_11_35_1790000000000_00000000000000ff"};
    struct backup_name name;

    assert_int_equal(backup_name_parse(bytes_of_string(NAME), &name), ERR_OK);
    assert_true(name.kind == BACKUP_LOG && name.timeline == UINT64_C(0x29f3a01bc));
    assert_true(name.index == 20 && name.number == 11 && name.revision == 35 && name.link == 255);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        assert_int_equal(backup_name_parse(bytes_of_string(others[i]), &name), ERR_MALFORMED);
    }
}

TEST(an_object_decrypts_only_unchanged_and_under_its_name)
{
    static const uint8_t secret[SEAL_SECRET_SIZE] = {1, 2, 3}, zeros[4096];
    AUTO(seal_key_destroy) struct seal_key *key = NULL;
    AUTO(seal_key_destroy) struct seal_key *saved = NULL;
    AUTO(buffer_deinit) struct buffer text = {.size_max = BACKUP_OBJECT_MAX};
    AUTO(buffer_deinit) struct buffer object = {.size_max = BACKUP_OBJECT_MAX};
    AUTO(buffer_deinit) struct buffer content = {.size_max = BACKUP_OBJECT_MAX};
    const struct backup_name name = {.index = 1}, other = {.index = 2};

    assert_int_equal(seal_key_create(secret, secret, &key), ERR_OK);
    assert_int_equal(backup_key_encode(key, &text), ERR_OK);
    assert_int_equal(backup_key_decode(bytes_of(text.base, 40), &saved, NULL), ERR_MALFORMED);
    assert_int_equal(backup_key_decode(buffer_bytes(&text), &saved, NULL), ERR_OK);
    assert_int_equal(
        backup_object_encode(key, &name, bytes_of(zeros, sizeof zeros), &object), ERR_OK);
    assert_true(object.size < sizeof zeros / 10);
    assert_int_equal(backup_object_decode(saved, &name, buffer_bytes(&object), &content), ERR_OK);
    assert_true(bytes_are_equal(buffer_bytes(&content), bytes_of(zeros, sizeof zeros)));
    assert_int_equal(
        backup_object_decode(key, &other, buffer_bytes(&object), &content), ERR_CORRUPT);
    for (size_t i = 0; i < object.size; i++) {
        object.base[i] ^= 1;
        assert_int_equal(
            backup_object_decode(key, &name, buffer_bytes(&object), &content), ERR_CORRUPT);
        object.base[i] ^= 1;
    }
}

TEST(the_golden_records_are_read_and_written)
{
    AUTO(buffer_deinit) struct buffer timeline_file = golden_file_read("backup-timeline-1.bin");
    AUTO(buffer_deinit) struct buffer lag_file = golden_file_read("backup-lag-1.bin");
    AUTO(buffer_deinit) struct buffer body = {.size_max = BACKUP_NAME_SIZE};
    struct backup_name timeline;
    struct backup_lag lag;

    assert_int_equal(backup_timeline_decode(buffer_bytes(&timeline_file), &timeline), ERR_OK);
    assert_true(timeline.timeline == 0x29f3a01bc && timeline.index == 7 && timeline.number == 9 &&
                timeline.link == BACKUP_TIMELINE_FIRST && timeline.time_ms == 1798288086702);
    assert_false(backup_timeline_has_origin(buffer_bytes(&timeline_file)));
    assert_int_equal(backup_timeline_encode(&timeline, &body), ERR_OK);
    assert_true(bytes_are_equal(buffer_bytes(&body), buffer_bytes(&timeline_file)));
    buffer_clear(&body);
    assert_int_equal(backup_lag_decode(buffer_bytes(&lag_file), &lag), ERR_OK);
    assert_true(lag.timeline == BACKUP_TIMELINE_FIRST && lag.since_ms == 1798288086702);
    assert_int_equal(backup_lag_encode(&lag, &body), ERR_OK);
    assert_true(bytes_are_equal(buffer_bytes(&body), buffer_bytes(&lag_file)));
    assert_int_equal(lag.shipped, 0);
}

TEST(a_lag_has_the_shipped_entry)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = BACKUP_NAME_SIZE};
    const struct backup_lag lag = {.timeline = 1, .since_ms = 2, .shipped = 3};
    struct backup_lag decoded;

    assert_int_equal(backup_lag_encode(&lag, &body), ERR_OK);
    assert_int_equal(backup_lag_decode(buffer_bytes(&body), &decoded), ERR_OK);
    assert_memory_equal(&decoded, &lag, sizeof lag);
}
