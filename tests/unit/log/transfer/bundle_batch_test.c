/* SPDX-License-Identifier: Apache-2.0 */
#include "log/transfer/bundle_batch.h"

#include "base/auto.h"
#include "support/archive_rig.h"
#include "unit/unit.h"

static enum err collect(void *data, const struct archive_entry *entry)
{
    const uint64_t numbers[] = {entry->index, entry->revision, entry->operations};

    assert_int_equal(buffer_append(data, numbers, sizeof numbers), ERR_OK);
    return buffer_append(data, entry->entry.body.base, entry->entry.body.size);
}

TEST(a_batch_has_the_same_entries_as_the_archive)
{
    AUTO(buffer_deinit) struct buffer batch = {.size_max = BUNDLE_BATCH_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer expected = {.size_max = 1 << 20};
    AUTO(buffer_deinit) struct buffer decoded = {.size_max = 1 << 20};
    const struct archive_ops *ops = &archive_lmdb_ops;
    static struct archive_rig rig;

    archive_rig_init(&rig);
    assert_int_equal(archive_rig_append(&rig, 3000, 100), ERR_OK);
    ops->enable_columns(rig.archive);
    for (bool is_done = false; !is_done;) {
        assert_int_equal(ops->bundle(rig.archive, 2500, &is_done), ERR_OK);
    }
    assert_int_equal(bundle_batch_read(ops, rig.archive, 2900, 10, &batch), ERR_OK);
    assert_int_equal(batch.size, 0);
    assert_int_equal(bundle_batch_read(ops, rig.archive, 100, 1000, &batch), ERR_OK);
    assert_int_equal(
        bundle_batch_decode(buffer_bytes(&batch), 100, 1000, collect, &decoded), ERR_OK);
    assert_int_equal(ops->read(rig.archive, 100, 1000, collect, &expected), ERR_OK);
    assert_true(bytes_are_equal(buffer_bytes(&decoded), buffer_bytes(&expected)));
    batch.base[batch.size - 1] ^= 1;
    assert_int_equal(
        bundle_batch_decode(buffer_bytes(&batch), 100, 1000, collect, &decoded), ERR_CORRUPT);
    archive_rig_deinit(&rig);
}
