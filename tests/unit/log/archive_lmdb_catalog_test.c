/* SPDX-License-Identifier: Apache-2.0 */
#include "log/archive_lmdb_catalog.h"

#include "base/auto.h"
#include "log/erasure/archive_erasure.h"
#include "support/archive_rig.h"
#include "unit/unit.h"

static struct archive_rig rig;

static int begin(void **cmocka_state)
{
    (void)cmocka_state;
    archive_rig_init(&rig);
    return 0;
}

static int end(void **cmocka_state)
{
    (void)cmocka_state;
    archive_rig_deinit(&rig);
    return 0;
}

static uint8_t content[3000];

static void put(uint64_t index)
{
    for (size_t i = 0; i < sizeof content; i++) {
        content[i] = (uint8_t)(i % 251);
    }
    assert_int_equal(
        archive_lmdb_ops.catalog_put(rig.archive, index, bytes_of(content, sizeof content)),
        ERR_OK);
}

static enum err get(uint64_t index, size_t offset, size_t size)
{
    AUTO(buffer_deinit) struct buffer read = {.size_max = sizeof content};
    enum err err = archive_lmdb_ops.catalog_get(rig.archive, index, offset, size, &read);

    assert_true(
        err != ERR_OK || bytes_are_equal(buffer_bytes(&read), bytes_of(content + offset, size)));
    return err;
}

TEST_WITH(any_byte_range_of_a_log_index_can_be_read, begin, end)
{
    assert_int_equal(get(64, 0, 1), ERR_NOT_FOUND);
    put(64);
    assert_int_equal(get(64, 0, sizeof content), ERR_OK);
    assert_int_equal(get(64, 1023, 2), ERR_OK);
    assert_int_equal(get(64, 2999, 1), ERR_OK);
    assert_int_equal(get(64, 3000, 0), ERR_OK);
    assert_int_equal(get(64, 2999, 2), ERR_CORRUPT);
    assert_int_equal(get(64, 9000, 1), ERR_CORRUPT);
}

static enum err flip(struct archive *archive, MDB_txn *txn, void *data)
{
    AUTO(buffer_deinit) struct buffer copy = {.size_max = 2 * sizeof content};
    struct archive_key key = archive_key_of(64);
    struct bytes record;

    (void)data;
    assert_int_equal(
        archive_lmdb_get(txn, archive->catalogs, archive_key_val(&key), &record), ERR_OK);
    assert_int_equal(buffer_append(&copy, record.base, record.size), ERR_OK);
    copy.base[1500] ^= 1;
    return archive_lmdb_put(
        archive, txn, archive->catalogs, archive_key_val(&key), buffer_bytes(&copy));
}

TEST_WITH(damage_is_found_where_it_is_read, begin, end)
{
    put(64);
    assert_int_equal(archive_lmdb_write(rig.archive, flip, NULL), ERR_OK);
    assert_int_equal(get(64, 0, 1024), ERR_OK);
    assert_int_equal(get(64, 1024, 1), ERR_CORRUPT);
}

TEST_WITH(a_log_index_survives_purges_and_is_dropped_with_its_last_entry, begin, end)
{
    bool is_done = false;

    assert_int_equal(archive_rig_append(&rig, 256, 100), ERR_OK);
    put(64);
    put(129);
    assert_int_equal(archive_lmdb_ops.purge_body(rig.archive, 5), ERR_OK);
    assert_int_equal(archive_erasure_run(rig.archive), ERR_OK);
    assert_int_equal(get(64, 0, 1), ERR_OK);
    while (!is_done) {
        assert_int_equal(archive_lmdb_ops.trim(rig.archive, 129, &is_done), ERR_OK);
    }
    assert_int_equal(get(64, 0, 1), ERR_NOT_FOUND);
    assert_int_equal(get(129, 0, 1), ERR_OK);
}
