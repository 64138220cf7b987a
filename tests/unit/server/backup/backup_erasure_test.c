/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_erasure.h"

#include <stdlib.h>
#include <unistd.h>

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

TEST(an_erasure_fails_if_another_started_after_its_listing)
{
    AUTO(golden_backup_close) struct golden_backup backup = {0};
    char dir[] = "/tmp/reckon-erasure-XXXXXX", name[BACKUP_NAME_SIZE];
    const struct tombstone_mask mask = {.key = bytes_of_string("key"), .from = 1, .to = 2};
    const struct backup_files *files = &backup.files;
    struct backup_erasure erasure = {0};

    assert_non_null(mkdtemp(dir));
    golden_backup_open(&backup, dir, GOLDEN_BACKUP ".key");
    assert_int_equal(
        backup_redactions_add_mask(&backup.redactions, &mask, (struct backup_place){0}), ERR_OK);
    assert_int_equal(
        backup_erasure_run(&erasure, files, &backup.redactions, BACKUP_TIMELINE_FIRST), ERR_OK);
    assert_int_equal(backup_erasure_run(&erasure, files, &backup.redactions, BACKUP_TIMELINE_FIRST),
        ERR_CONFLICT);

    /* Objects that were listed are no conflict, even if they remain. */
    assert_int_equal(backup_catalog_load(&backup.catalog, files->store, NULL), ERR_OK);
    assert_int_equal(
        backup_erasure_run(&erasure, files, &backup.redactions, 2 * BACKUP_TIMELINE_FIRST), ERR_OK);

    assert_int_equal(backup_catalog_load(&backup.catalog, files->store, NULL), ERR_OK);
    for (size_t i = 0; i < backup.catalog.count; i++) {
        backup_name_write(&backup.catalog.names[i], name);
        assert_int_equal(files->store->ops->remove(files->store, name, NULL), ERR_OK);
    }
    assert_int_equal(rmdir(dir), 0);
}
