/* SPDX-License-Identifier: Apache-2.0 */
#include "history/replay/past_cache.h"

#include "log/entry.h"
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

enum { GROUPS = PAST_CACHE_GROUPS + 2 };

static struct archive_ops counting;
static struct past_cache cache;
static unsigned groups_read;

static enum err read_and_count(
    struct archive *archive, uint64_t index, archive_entry_fn on_entry, void *data)
{
    groups_read++;
    return archive_lmdb_ops.read_group(archive, index, on_entry, data);
}

static enum err read_at(uint64_t index, archive_entry_fn on_entry, void *data)
{
    counting.read_group = read_and_count;
    return past_cache_read(&cache, &counting, rig.archive, index, on_entry, data);
}

static enum err count(void *data, const struct archive_entry *entry)
{
    (void)entry;
    ++*(unsigned *)data;
    return ERR_OK;
}

TEST_WITH(a_recently_used_group_is_read_once, begin, end)
{
    unsigned entries = 0;

    assert_int_equal(archive_rig_append(&rig, GROUPS * ARCHIVE_GROUP_MAX, 50), ERR_OK);
    groups_read = 0;
    for (unsigned i = 1; i < GROUPS; i++) {
        assert_int_equal(read_at(ARCHIVE_GROUP_MAX - 1, count, &entries), ERR_OK);
        assert_int_equal(read_at((i + 1) * ARCHIVE_GROUP_MAX, count, &entries), ERR_OK);
    }
    assert_int_equal(entries, 3 * (GROUPS - 1));
    assert_int_equal(groups_read, GROUPS);
    assert_int_equal(read_at(GROUPS * ARCHIVE_GROUP_MAX + 1, count, &entries), ERR_OK);
    assert_int_equal(entries, 3 * (GROUPS - 1));
    past_cache_deinit(&cache);
}

TEST_WITH(large_groups_do_not_take_the_places_of_all_small_ones, begin, end)
{
    enum { COUNT = 16, SMALL = COUNT * ARCHIVE_GROUP_MAX, LARGE_SIZE = 300 << 10 };
    unsigned entries = 0;
    size_t size = 0;

    assert_int_equal(archive_rig_append(&rig, SMALL, 50), ERR_OK);
    assert_int_equal(archive_rig_append(&rig, COUNT, LARGE_SIZE), ERR_OK);
    cache.size_wanted = (size_t)2 * LARGE_SIZE;
    for (unsigned i = 1; i <= COUNT; i++) {
        assert_int_equal(read_at((uint64_t)i * ARCHIVE_GROUP_MAX, count, &entries), ERR_OK);
    }
    assert_int_equal(cache.count, COUNT);
    for (unsigned i = 1; i <= COUNT; i++) {
        assert_int_equal(read_at(SMALL + i, count, &entries), ERR_OK);
    }
    assert_int_equal(entries, 2 * COUNT);
    for (unsigned i = 0; i < cache.count; i++) {
        size += cache.groups[i].bytes.capacity;
    }
    assert_in_range(size, PAST_CACHE_GROUPS * LARGE_SIZE, 2 * PAST_CACHE_GROUPS * LARGE_SIZE);
    past_cache_deinit(&cache);
}

/* At the last entry of each group, start a nested read in the next group. */
static enum err descend(void *data, const struct archive_entry *entry)
{
    const struct archive_entry before = *entry;
    uint8_t header[ENTRY_HEADER_MAX];

    ++*(unsigned *)data;
    memcpy(header, entry->entry.header.base, entry->entry.header.size);
    assert_int_equal(read_at(entry->index + ARCHIVE_GROUP_MAX, descend, data), ERR_OK);
    assert_int_equal(entry->index, before.index);
    assert_memory_equal(header, entry->entry.header.base, before.entry.header.size);
    return ERR_OK;
}

TEST_WITH(an_entry_stays_while_others_are_read, begin, end)
{
    unsigned depth = 0;

    assert_int_equal(archive_rig_append(&rig, GROUPS * ARCHIVE_GROUP_MAX, 50), ERR_OK);
    assert_int_equal(read_at(ARCHIVE_GROUP_MAX, descend, &depth), ERR_OK);
    assert_int_equal(depth, GROUPS);
    past_cache_deinit(&cache);
}
