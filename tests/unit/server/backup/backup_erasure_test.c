/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_erasure.h"

#include "support/golden_backup.h"
#include "unit/unit.h"

TEST(a_purged_write_is_erased_only_if_it_has_a_value)
{
    AUTO(golden_backup_close) struct golden_backup golden = {0};
    struct backup_erasure erasure = {.is_dry_run = true};

    GOLDEN_BACKUP_OPEN(&golden);
    assert_int_equal(backup_redactions_add_remains(&golden.redactions, 4, bytes_of_string("\x90"),
                         (struct backup_place){.limit = UINT64_MAX}),
        ERR_OK);
    for (uint64_t erased = 0; erased <= 1; erased++) {
        assert_int_equal(
            backup_erasure_run(&erasure, &golden.files, &golden.redactions, BACKUP_TIMELINE_FIRST),
            ERR_OK);
        assert_int_equal(erasure.objects, erased);
        backup_redactions_find(&golden.redactions, 4)->has_value = true;
    }
}
