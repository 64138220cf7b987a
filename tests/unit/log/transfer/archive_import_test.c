/* SPDX-License-Identifier: Apache-2.0 */
#include "log/transfer/archive_import.h"

#include "support/store_rig.h"
#include "unit/unit.h"

static enum err import_stream(const char *stream, size_t size)
{
    struct archive_import import;
    struct store_rig rig;
    enum err err;

    store_rig_init(&rig);
    assert_int_equal(
        archive_import_init(&import, rig.env, store_rig_path(&rig, "archive")), ERR_OK);
    assert_int_equal(archive_import_feed(&import, bytes_of(stream, size)), ERR_OK);
    err = archive_import_finish(&import);
    archive_import_deinit(&import);
    store_rig_deinit(&rig);
    return err;
}

TEST(a_stream_without_its_end_is_refused)
{
    static const char record[] = "\7\10\1\0\0\0\0\0\0\0its keyxv";

    assert_int_equal(import_stream(record, sizeof record - 1), ERR_MALFORMED);
    assert_int_equal(import_stream(record, sizeof record - 2), ERR_MALFORMED);
}

TEST(an_unknown_table_means_a_newer_version)
{
    assert_int_equal(import_stream("\11\0\0\0\0\0\0\0\0\0", 10), ERR_VERSION);
}
