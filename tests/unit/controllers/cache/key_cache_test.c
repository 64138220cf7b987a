/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/cache/key_cache.h"

#include "base/text.h"
#include "controllers/lookup.h"
#include "schema/builtin.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

#define KEY bytes_of_string("key")
#define ENTRY(group_text, name_text)                                                               \
    ((struct key_cache_entry){                                                                     \
        .group = bytes_of_string(group_text), .name = bytes_of_string(name_text)})

static struct crew_rig rig;
static unsigned builds;
static uint64_t marks;   /* That the last reconcile found. */
static uint32_t filed;   /* The entries that a build adds. */
static enum err outcome; /* Of each reconcile. */

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    (void)view;
    if (kind->builtin != KIND_CONFIG_MAP) {
        return;
    }
    if (text_is(lookup_key(change->after).name, "drop")) {
        key_cache_drop(touch, KEY);
    } else {
        key_cache_mark(
            touch, KEY, (struct key_cache_entry){.name = lookup_key(change->after).name});
    }
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct key_cache *cache = key_cache_open(input);
    struct key_cache_entry mark;

    (void)out_reaction;
    for (uint32_t i = 0; !cache->is_built && i < filed; i++) {
        key_cache_add(cache, 1, bytes_of(&i, sizeof i), 1);
    }
    builds += !cache->is_built;
    cache->is_built = true;
    marks = key_cache_count(cache, KEY_CACHE_MARKED);
    while (key_cache_next_group(cache, KEY_CACHE_MARKED, NULL, &mark)) {
        key_cache_remove(cache, KEY_CACHE_MARKED, mark);
    }
    return key_cache_close(input, cache, outcome);
}

static void put(const char *name)
{
    crew_rig_put(&rig, (const char *)text_format(&rig.arena,
                           "{apiVersion: v1, kind: ConfigMap, metadata: {name: %s}}", name)
                           .base);
}

static int setup(void **cmocka_state)
{
    static const struct reactor reactor = {
        .name = "test", .on_change = on_change, .react = react, .forget = key_cache_forget};
    static const struct reactor *const reactors[] = {&reactor};

    (void)cmocka_state;
    builds = filed = 0;
    outcome = ERR_OK;
    crew_rig_lead(&rig, reactors, 1);
    put("first");
    crew_rig_settle(&rig);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_deinit(&rig);
    return 0;
}

static unsigned builds_after(const char *name)
{
    put(name);
    crew_rig_wait(&rig, 1000);
    return builds;
}

TEST_WITH(a_cache_collects_marks_until_it_is_dropped, setup, teardown)
{
    put("a");
    put("b");
    assert_int_equal(builds_after("a"), 1);
    assert_int_equal(marks, 2);
    assert_int_equal(builds_after("drop"), 2);
}

TEST_WITH(a_lost_change_drops_the_cache, setup, teardown)
{
    rig.mail.is_lossy = true;
    assert_int_equal(builds_after("a"), 2);
}

TEST_WITH(a_failed_reconcile_drops_the_cache, setup, teardown)
{
    outcome = ERR_CORRUPT;
    put("a");
    crew_rig_turn(&rig);
    outcome = ERR_OK;
    assert_int_equal(builds_after("a"), 2);
}

TEST_WITH(a_cache_above_the_limit_is_not_kept, setup, teardown)
{
    filed = 2000;
    assert_int_equal(builds_after("drop"), 2);
    assert_int_equal(builds_after("a"), 3);
}

TEST_WITH(marks_do_not_pile_up, setup, teardown)
{
    for (unsigned i = 0; i < 1100; i++) {
        put((const char *)text_format(&rig.arena, "c%u", i).base);
    }
    assert_int_equal(builds_after("a"), 2);
    assert_int_equal(marks, 0);
}

TEST(a_copy_does_not_see_later_changes)
{
    void *memory = NULL, *copy;
    struct key_cache *cache =
        key_cache_open(&(struct reactor_input){.key = KEY, .memory = &memory});

    key_cache_put(cache, 1, ENTRY("a", "x"));
    copy = key_cache_copy(memory, KEY);
    assert_null(key_cache_copy(memory, bytes_of_string("other")));
    key_cache_invalidate(memory, KEY, &ENTRY("b", "y"));
    key_cache_remove(cache, 1, ENTRY("a", "x"));
    key_cache_forget(memory);
    cache = key_cache_open(&(struct reactor_input){.key = KEY, .memory = &copy});
    assert_int_equal(key_cache_count(cache, 1), 1);
    assert_int_equal(key_cache_count(cache, KEY_CACHE_MARKED), 0);
    key_cache_forget(copy);
}

TEST(groups_are_sorted_and_none_is_a_prefix_of_another)
{
    struct key_cache cache = {0};
    struct key_cache_entry entry;

    key_cache_put(&cache, 1, ENTRY("a-b", "x"));
    key_cache_put(&cache, 1, ENTRY("a", "y"));
    key_cache_put(&cache, 1, ENTRY("a", ""));
    key_cache_put(&cache, 2, ENTRY("", "z"));
    assert_int_equal(key_cache_count(&cache, 1), 3);
    assert_int_equal(key_cache_count_group(&cache, 1, bytes_of_string("a")), 2);
    assert_int_equal(key_cache_rank(&cache, 1, bytes_of_string("a-b")), 2);
    assert_false(key_cache_find(&cache, 1, bytes_of_string("a-"), &entry));
    assert_true(key_cache_next_group(&cache, 1, NULL, &entry));
    assert_true(text_is(entry.group, "a") && text_is(entry.name, ""));
    assert_true(key_cache_next_group(&cache, 1, &entry.group, &entry));
    assert_true(text_is(entry.group, "a-b") && text_is(entry.name, "x"));
    assert_false(key_cache_next_group(&cache, 1, &entry.group, &entry));
    key_cache_clear(&cache);
}

TEST(the_next_free_number_is_in_none_of_the_tables)
{
    enum { END = 300 };
    struct dice dice = dice_start("key_cache", 1);
    struct key_cache cache = {0};
    bool is_taken[END + 1] = {false};
    uint8_t group[KEY_CACHE_NUMBER_SIZE];

    for (uint64_t i = 0; i < END; i++) {
        uint8_t table = (uint8_t)(dice_below(&dice, 30) == 0 ? 3 : 1 + dice_below(&dice, 2));

        key_cache_put(&cache, table, (struct key_cache_entry){.group = key_cache_number(i, group)});
        is_taken[i] = table != 3;
    }
    for (uint64_t from = 0, next = 0; from <= END; from++) {
        while (next < from || is_taken[next]) {
            next++;
        }
        assert_int_equal(key_cache_next_free(&cache, 1, 2, from), next);
    }
    key_cache_clear(&cache);
}
