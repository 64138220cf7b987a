/* SPDX-License-Identifier: Apache-2.0 */
#include "log/repair/scrubber.h"

#include "base/auto.h"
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
