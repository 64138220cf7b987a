/* SPDX-License-Identifier: Apache-2.0 */
#include "log/repair/scrubber.h"

#include "base/auto.h"
#include "base/try.h"
#include "support/tome_rig.h"
#include "unit/unit.h"

/* Step until something is found or the pass ends. Returns the bytes that were read. */
static size_t scrub(struct archive_rig *rig, struct scrubber *scrubber)
{
    size_t size = 0;

    do {
        assert_int_equal(scrubber_step(scrubber, &archive_lmdb_ops, rig->archive), ERR_OK);
        assert_true(scrubber->size <= SCRUBBER_STEP + 2 * TOME_RIG_BODY);
        size += scrubber->size;
    } while (scrubber->finding == SCRUB_FOUND_NOTHING && scrubber->phase != SCRUB_DONE);
    return size;
}

TEST_WITH(a_pass_reads_everything_in_bounded_steps, tome_rig_setup, tome_rig_teardown)
{
    struct scrubber scrubber = {0};

    assert_true(scrub(*cmocka_state, &scrubber) > (size_t)TOME_RIG_ENTRIES * TOME_RIG_BODY);
    assert_int_equal(scrubber.phase, SCRUB_DONE);
    assert_int_equal(scrubber.finding, SCRUB_FOUND_NOTHING);
}

TEST_WITH(damage_is_delimited_and_the_pass_continues, tome_rig_setup, tome_rig_teardown)
{
    struct archive_rig *rig = *cmocka_state;
    const struct damaged_range *damage;
    struct scrubber scrubber = {0};
    uint64_t count;

    store_rig_flip(&rig->rig, tome_rig_name(rig, "volume-"), 4096 + 3000);
    (void)scrub(rig, &scrubber);
    assert_int_equal(scrubber.finding, SCRUB_FOUND_ENTRIES);
    damage = &scrubber.damage;
    assert_int_equal(archive_rig_check(rig, 1, damage->first - 1, &count), ERR_OK);
    assert_int_equal(archive_rig_check(rig, damage->first, 1, &count), ERR_CORRUPT);
    assert_int_equal(archive_rig_check(rig, damage->last, 1, &count), ERR_CORRUPT);
    assert_int_equal(archive_rig_check(rig, damage->last + 1, UINT64_MAX, &count), ERR_OK);
    (void)scrub(rig, &scrubber);
    assert_int_equal(scrubber.phase, SCRUB_DONE);
}

static enum err read_result;

/* Entries 3 to 10 cannot be read, and there are no later ones. */
static enum err read_failing(
    struct archive *archive, uint64_t index, uint64_t count, archive_entry_fn on_entry, void *data)
{
    (void)archive, (void)count, (void)on_entry, (void)data;
    assert_in_range(index, 3, 10);
    return read_result;
}

static enum err get_marks(struct archive *archive, struct archive_mark *out_mark,
    struct journal_position *out_journal, uint64_t *out_index, struct buffer *out_configuration)
{
    (void)archive, (void)out_journal, (void)out_configuration;
    *out_mark = (struct archive_mark){.index = 10};
    *out_index = 0;
    return ERR_OK;
}

static enum err get_image(
    struct archive *archive, struct archive_image *out_image, struct buffer *out_configuration)
{
    (void)archive, (void)out_configuration;
    *out_image = (struct archive_image){.index = 10, .size = SCRUBBER_STEP + ARCHIVE_IMAGE_CHUNK};
    return ERR_OK;
}

static enum err read_image(
    struct archive *archive, uint64_t index, uint64_t offset, struct buffer *out_chunk)
{
    static const uint8_t chunk[ARCHIVE_IMAGE_CHUNK];

    (void)archive, (void)index, (void)offset;
    TRY(read_result);
    return buffer_append(out_chunk, chunk, sizeof chunk);
}

/* Of three steps, the second repairs a record. */
static enum err scrub_tables(struct archive *archive, size_t size, struct archive_scrub *tables)
{
    (void)archive, (void)size;
    tables->repaired[0] = ++tables->table == 2 ? 'x' : '\0';
    tables->is_done = tables->table == 3;
    return ERR_OK;
}

static enum err step(struct scrubber *scrubber, enum err result)
{
    static const struct archive_ops ops = {.read = read_failing,
        .get_marks = get_marks,
        .image_get = get_image,
        .image_read = read_image,
        .scrub = scrub_tables};

    read_result = result;
    return scrubber_step(scrubber, &ops, NULL);
}

TEST(unreadable_entries_are_damage_but_lack_of_memory_is_not)
{
    struct scrubber scrubber = {.phase = SCRUB_ENTRIES, .next = 3, .last = 10};

    assert_int_equal(step(&scrubber, ERR_NO_MEMORY), ERR_NO_MEMORY);
    assert_int_equal(step(&scrubber, ERR_IO), ERR_OK);
    assert_int_equal(scrubber.finding, SCRUB_FOUND_ENTRIES);
    assert_true(scrubber.damage.first == 3 && scrubber.damage.last == 10);
    assert_int_equal(step(&scrubber, ERR_IO), ERR_OK);
    assert_int_equal(scrubber.phase, SCRUB_IMAGE);
}

TEST(damage_that_spans_two_steps_is_one_range)
{
    struct scrubber scrubber = {
        .phase = SCRUB_ENTRIES, .next = 7, .last = 10, .is_inside_damage = true, .damage.first = 3};

    assert_int_equal(step(&scrubber, ERR_CORRUPT), ERR_OK);
    assert_true(scrubber.damage.first == 3 && scrubber.damage.last == 10);
}

TEST(the_snapshot_and_the_tables_are_read_in_steps)
{
    static const size_t sizes[] = {SCRUBBER_STEP, ARCHIVE_IMAGE_CHUNK, SCRUBBER_STEP, 0, 0};
    struct scrubber scrubber = {.phase = SCRUB_IMAGE};

    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        assert_int_not_equal(scrubber.phase, SCRUB_DONE);
        assert_int_equal(step(&scrubber, ERR_OK), ERR_OK);
        assert_int_equal(scrubber.size, sizes[i]);
    }
    assert_int_equal(scrubber.phase, SCRUB_DONE);
}

TEST(a_damaged_snapshot_is_a_finding_but_a_replaced_one_is_not)
{
    struct scrubber damaged = {.phase = SCRUB_IMAGE}, replaced = damaged;

    assert_int_equal(step(&damaged, ERR_CORRUPT), ERR_OK);
    assert_int_equal(damaged.finding, SCRUB_FOUND_IMAGE);
    assert_int_equal(step(&replaced, ERR_GONE), ERR_OK);
    assert_int_equal(replaced.finding, SCRUB_FOUND_NOTHING);
}
