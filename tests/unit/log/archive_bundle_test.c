/* SPDX-License-Identifier: Apache-2.0 */
#include "log/archive_bundle.h"

#include <stdio.h>

#include "base/auto.h"
#include "log/entry.h"
#include "support/golden_file.h"
#include "support/store_rig.h"
#include "unit/unit.h"

enum { COUNT = 3, BODY = 100, GOLDEN_MAX = 4096 };

static const struct archive_reference head = {.first_index = 4711,
    .revision = 5000,
    .revision_end = 5000 + COUNT,
    .before = {.hash = {1, 2, 3}}};

/* Check that `record` holds the test entries, which start at index 4711. */
static void assert_bundle(struct bytes record)
{
    AUTO(buffer_deinit) struct buffer payload = {0};
    struct archive_reference read;
    struct archive_tome_view view;
    struct archive_entry entry;

    assert_true(archive_bundle_is_one(record));
    assert_int_equal(archive_bundle_decode(4711, record, &read, &payload), ERR_OK);
    assert_int_equal(read.count, COUNT);
    assert_int_equal(read.revision, 5000);
    assert_int_equal(read.revision_end, 5000 + COUNT);
    archive_tome_view_open(&view, &read, buffer_bytes(&payload));
    for (uint64_t i = 0; i < COUNT; i++) {
        assert_true(archive_tome_view_next(&view, &entry));
        assert_int_equal(entry.index, 4711 + i);
        assert_int_equal(entry.revision, 5000 + i);
        assert_true(store_rig_is_entry(&entry.entry, entry.index, 1));
    }
    assert_false(archive_tome_view_next(&view, &entry));
}

TEST(the_golden_bundle_is_read)
{
    FILE *file = fopen(TESTS_DIR "/golden/bundle-1.bin", "rb");
    uint8_t golden[GOLDEN_MAX];
    size_t size;

    assert_non_null(file);
    size = fread(golden, 1, sizeof golden, file);
    assert_int_equal(fclose(file), 0);
    assert_bundle(bytes_of(golden, size));
}

TEST(a_bundle_round_trips_and_damage_is_detected)
{
    AUTO(buffer_deinit) struct buffer record = {.size_max = GOLDEN_MAX};
    AUTO(run_unref) struct run *run = store_rig_run(4711, 1, COUNT, BODY);
    struct archive_reference read;

    assert_int_equal(archive_bundle_encode(&head, run, &record), ERR_OK);
    assert_bundle(buffer_bytes(&record));
    assert_int_equal(archive_bundle_decode(4712, buffer_bytes(&record), &read, NULL), ERR_CORRUPT);
    for (size_t i = 0; i < record.size; i++) {
        record.base[i] ^= 1;
        assert_int_equal(
            archive_bundle_decode(4711, buffer_bytes(&record), &read, NULL), ERR_CORRUPT);
        record.base[i] ^= 1;
    }
}

TEST(the_golden_columnar_bundle_is_read)
{
    AUTO(buffer_deinit) struct buffer golden = golden_file_read("bundle-2.bin");
    struct archive_reference read;

    assert_bundle(buffer_bytes(&golden));
    assert_int_equal(archive_bundle_decode(4711, buffer_bytes(&golden), &read, NULL), ERR_OK);
    assert_true(read.is_columnar);
}

/* Computing the hash anew would hide the mismatch, and break the hash chain instead. */
TEST(a_body_that_does_not_match_its_hash_is_not_stored_by_column)
{
    AUTO(buffer_deinit) struct buffer record = {.size_max = GOLDEN_MAX};
    AUTO(run_unref) struct run *source = store_rig_run(4711, 1, 1, BODY);
    AUTO(run_unref) struct run *run = run_create(0);
    struct archive_reference read = head;
    struct entry entry;

    run_entry(source, 0, &entry);
    entry.body.size--;
    assert_int_equal(run_append(run, &entry), ERR_OK);
    read.is_columnar = true;
    assert_int_equal(archive_bundle_encode(&read, run, &record), ERR_OK);
    assert_int_equal(archive_bundle_decode(4711, buffer_bytes(&record), &read, NULL), ERR_OK);
    assert_false(read.is_columnar);
}

TEST(a_columnar_bundle_keeps_any_number_of_operations)
{
    static const uint32_t counts[] = {0, 1, 127, 128, 256, 257, ENTRY_OPERATIONS_MAX};

    for (size_t i = 0; i < sizeof counts / sizeof counts[0]; i++) {
        AUTO(buffer_deinit) struct buffer record = {.size_max = GOLDEN_MAX};
        AUTO(buffer_deinit) struct buffer bytes = {.size_max = GOLDEN_MAX};
        AUTO(run_unref) struct run *run = run_create(0);
        struct entry_header header = {.kind = COMMAND_OBJECTS, .operations = counts[i]};
        struct archive_entry read = {
            .entry = {.type = ENTRY_COMMAND, .body = bytes_of_string("a salt and then a body")}};
        struct archive_reference reference = {.first_index = 1, .is_columnar = true};
        struct archive_tome_view view;

        entry_body_hash(read.entry.body, header.body_hash);
        assert_int_equal(entry_header_encode(&header, &bytes), ERR_OK);
        read.entry.header = buffer_bytes(&bytes);
        assert_int_equal(run_append(run, &read.entry), ERR_OK);
        assert_int_equal(archive_bundle_encode(&reference, run, &record), ERR_OK);
        assert_int_equal(
            archive_bundle_decode(1, buffer_bytes(&record), &reference, &bytes), ERR_OK);
        archive_tome_view_open(&view, &reference, buffer_bytes(&bytes));
        assert_true(archive_tome_view_next(&view, &read));
        assert_int_equal(read.operations, counts[i]);
    }
}
