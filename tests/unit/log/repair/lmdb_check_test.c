/* SPDX-License-Identifier: Apache-2.0 */
#include "log/repair/lmdb_check.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "log/repair/scrubber.h"
#include "support/archive_rig.h"
#include "unit/unit.h"

enum { PAGE = 4096, FILE_MAX = 4 << 20 };

static void fill(struct archive_rig *rig)
{
    archive_rig_init(rig);
    for (int i = 0; i < 6; i++) {
        assert_int_equal(archive_rig_append(rig, 10, i % 2 == 0 ? 30 : 500), ERR_OK);
    }
    archive_lmdb_ops.close(&rig->archive);
}

/* Read everything, and write if the scrub allows it. */
static void use(struct archive_rig *rig)
{
    struct scrubber scrubber = {0};
    enum err err = ERR_OK;

    while (err == ERR_OK && scrubber.phase != SCRUB_DONE) {
        err = scrubber_step(&scrubber, &archive_lmdb_ops, rig->archive);
    }
    if (err == ERR_OK) {
        err = archive_rig_append(rig, 1, 10);
    }
    assert_true(err == ERR_OK || err == ERR_CORRUPT);
    archive_lmdb_ops.close(&rig->archive);
}

static void write_damaged(const char *path, struct bytes content, size_t offset)
{
    FILE *file = fopen(path, "wb");

    assert_non_null(file);
    assert_int_equal(fwrite(content.base, 1, content.size, file), content.size);
    assert_int_equal(fseek(file, (long)offset, SEEK_SET), 0);
    assert_int_not_equal(fputc(content.base[offset] ^ 1 << offset % 7, file), EOF);
    assert_int_equal(fclose(file), 0);
}

/* A signal or an assertion of LMDB would end the test. */
TEST(damage_to_a_page_is_refused_or_harmless)
{
    AUTO(archive_rig_deinit) struct archive_rig rig;
    static uint8_t bytes[FILE_MAX];
    struct archive_mark mark;
    size_t size, refused = 0;
    FILE *file;

    fill(&rig);
    mark = rig.mark;
    file = fopen(store_rig_path(&rig.rig, "archive"), "rb");
    assert_non_null(file);
    size = fread(bytes, 1, sizeof bytes, file);
    assert_int_equal(fclose(file), 0);
    for (size_t at = 0; at < size; at++) {
        bool is_header = at < 2 * (size_t)PAGE ? at % PAGE < 152 : at % PAGE < 20 && at % 2 == 0;
        enum err err;

        if (!is_header || (at >= 2 * (size_t)PAGE && at % PAGE < 10 && at % PAGE != 0)) {
            continue;
        }
        write_damaged(store_rig_path(&rig.rig, "archive"), bytes_of(bytes, size), at);
        err = archive_rig_open(&rig);
        if (err == ERR_OK) {
            AUTO(buffer_deinit) struct buffer members = {.size_max = ARCHIVE_CONFIGURATION_MAX};
            struct journal_position journal;
            uint64_t index;

            assert_int_equal(
                archive_lmdb_ops.get_marks(rig.archive, &rig.mark, &journal, &index, &members),
                ERR_OK);
            assert_true(rig.mark.index <= mark.index);
            use(&rig);
        } else {
            assert_int_equal(err, ERR_CORRUPT);
            assert_non_null(strstr(rig.rig.error.text, "/archive"));
            refused++;
        }
    }
    assert_true(refused > 50);
}

TEST(a_missing_file_passes)
{
    AUTO(store_rig_deinit) struct store_rig rig;

    store_rig_init(&rig);
    assert_int_equal(lmdb_check_file(rig.env, store_rig_path(&rig, "none"), &rig.error), ERR_OK);
}
