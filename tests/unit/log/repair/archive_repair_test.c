/* SPDX-License-Identifier: Apache-2.0 */
#include "log/repair/archive_repair.h"

#include <stdio.h>
#include <string.h>

#include "base/auto.h"
#include "log/proof.h"
#include "log/repair/scrubber.h"
#include "support/tome_rig.h"
#include "unit/unit.h"

static enum scrubber_finding find(struct archive_rig *rig, struct scrubber *scrubber)
{
    *scrubber = (struct scrubber){0};
    while (scrubber->finding == SCRUB_FOUND_NOTHING && scrubber->phase != SCRUB_DONE) {
        assert_int_equal(scrubber_step(scrubber, &archive_lmdb_ops, rig->archive), ERR_OK);
    }
    return scrubber->finding;
}

/* The entries up to `last`, as the rig wrote them: in runs of ten. */
static struct run *copy_entries(uint64_t last)
{
    struct run *all = run_create(0);

    for (uint64_t first = 1; first <= last; first += 10) {
        AUTO(run_unref) struct run *run = store_rig_run(first, 1, 10, TOME_RIG_BODY);
        uint32_t count = last - first < 10 ? (uint32_t)(last - first + 1) : 10;

        assert_int_equal(run_append_packed(all, run_packed(run, 0, count)), ERR_OK);
    }
    run_set_first_index(all, 1);
    return all;
}

/* Replace the damaged entries as a server does with those of a peer. */
static void replace(struct archive_rig *rig, const struct damaged_range *damage)
{
    AUTO(run_unref)
    struct run *run = copy_entries(damage->anchor.index - 1);
    struct archive_piece piece = {.run = run, .position = (uint32_t)damage->first - 1};
    struct archive_floor start;
    struct chain before = {0};

    for (uint32_t i = 0; i < piece.position; i++) {
        struct entry entry;

        run_entry(run, i, &entry);
        chain_step(&before, &entry);
    }
    piece.count = run_count(run) - piece.position;
    assert_int_equal(proof_check(&piece, &before, &damage->anchor, &start), ERR_OK);
    piece.count = (uint32_t)(damage->last + 1 - damage->first);
    assert_int_equal(archive_repair_replace(rig->archive, &piece, &start), ERR_OK);
}

static void assert_intact(struct archive_rig *rig)
{
    struct scrubber scrubber;
    uint64_t count, index;

    assert_int_equal(archive_rig_open(rig), ERR_OK);
    assert_int_equal(find(rig, &scrubber), SCRUB_FOUND_NOTHING);
    assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_OK);
    assert_int_equal(count, TOME_RIG_ENTRIES);
    for (uint64_t revision = 1; revision <= TOME_RIG_ENTRIES; revision += 7) {
        assert_int_equal(archive_lmdb_ops.find_revision(rig->archive, revision, &index), ERR_OK);
        assert_int_equal(index, revision);
    }
}

TEST_WITH(a_damaged_record_of_a_segment_is_replaced, tome_rig_setup, tome_rig_teardown)
{
    struct archive_rig *rig = *cmocka_state;
    struct scrubber scrubber;

    store_rig_flip(&rig->rig, tome_rig_name(rig, "volume-"), 4096 + 3000);
    assert_int_equal(find(rig, &scrubber), SCRUB_FOUND_ENTRIES);
    replace(rig, &scrubber.damage);
    assert_intact(rig);
}

TEST_WITH(a_deleted_segment_is_replaced, tome_rig_setup, tome_rig_teardown)
{
    struct archive_rig *rig = *cmocka_state;
    struct scrubber scrubber;

    assert_int_equal(remove(store_rig_path(&rig->rig, tome_rig_name(rig, "volume-"))), 0);
    assert_int_equal(find(rig, &scrubber), SCRUB_FOUND_ENTRIES);
    replace(rig, &scrubber.damage);
    assert_intact(rig);
}

/* Damage every copy of `text` in the closed archive. */
static void damage_text(struct archive_rig *rig, const char *text)
{
    static char bytes[4 << 20];
    FILE *file = fopen(store_rig_path(&rig->rig, "archive"), "rb");
    size_t size;

    assert_non_null(file);
    size = fread(bytes, 1, sizeof bytes, file);
    assert_int_equal(fclose(file), 0);
    for (size_t at = 0; at + strlen(text) <= size; at++) {
        if (memcmp(bytes + at, text, strlen(text)) == 0) {
            store_rig_flip(&rig->rig, "archive", at);
        }
    }
}

TEST_WITH(a_damaged_snapshot_and_index_are_dropped, tome_rig_setup, tome_rig_teardown)
{
    struct archive_rig *rig = *cmocka_state;
    const struct bytes parts[] = {bytes_of_string("a part"), bytes_of_string("the header")};
    struct scrubber scrubber;
    uint64_t index;

    assert_int_equal(archive_lmdb_ops.shelf_put(rig->archive, 500, 1, &parts[0], 1), ERR_OK);
    assert_int_equal(archive_lmdb_ops.shelf_put(rig->archive, 500, 0, &parts[1], 1), ERR_OK);
    assert_int_equal(
        archive_lmdb_ops.catalog_put(rig->archive, 600, bytes_of_string("an index")), ERR_OK);
    archive_lmdb_ops.close(&rig->archive);
    damage_text(rig, "a part");
    damage_text(rig, "an index");
    assert_int_equal(archive_rig_open(rig), ERR_OK);
    assert_int_equal(find(rig, &scrubber), SCRUB_FOUND_RECORD);
    assert_string_equal(scrubber.tables.repaired, "the historical snapshot at entry 500");
    assert_int_equal(archive_lmdb_ops.shelf_find(rig->archive, 999, &index), ERR_NOT_FOUND);
    assert_int_equal(find(rig, &scrubber), SCRUB_FOUND_RECORD);
    assert_string_equal(scrubber.tables.repaired, "the log index up to entry 600");
    assert_intact(rig);
}
