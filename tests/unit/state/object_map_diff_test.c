/* SPDX-License-Identifier: Apache-2.0 */
#include "state/object_map_diff.h"

#include <stdio.h>

#include "support/dice.h"
#include "unit/unit.h"

enum { NAMES = 700, RESOURCES = 3, COPIES = 4 };

static const char *const resources[RESOURCES] = {"a", "b", "bb"};

static struct object_key_bytes key_of(unsigned resource, unsigned number)
{
    struct object_key_bytes encoded;
    struct object_key key;
    char name[16];

    (void)snprintf(name, sizeof name, "%04u", number);
    key = object_key_of("group", resources[resource], "", name);
    assert_int_equal(object_key_encode(&key, &encoded), ERR_OK);
    return encoded;
}

static void change_one(struct object_map *map, struct dice *dice, bool is_deletion)
{
    static const uint8_t uid[OBJECT_UID_SIZE];
    const struct object_key_bytes key =
        key_of((unsigned)dice_below(dice, RESOURCES), (unsigned)dice_below(dice, NAMES));

    if (is_deletion) {
        object_unref(object_map_delete(map, object_key_bytes_of(&key)));
    } else {
        object_unref(object_map_put(map,
            object_create(&(struct object_parts){.key = object_key_bytes_of(&key), .uid = uid})));
    }
}

/* Look up every possible key of the resources `first` to `last` in both maps. */
static void assert_diff(
    const struct object_map *before, const struct object_map *after, unsigned first, unsigned last)
{
    struct object_map_diff diff;
    struct change change;

    object_map_diff_init(&diff, before, after, "group", first == last ? resources[first] : NULL);
    for (unsigned i = first * NAMES; i < (last + 1) * NAMES; i++) {
        const struct object_key_bytes key = key_of(i / NAMES, i % NAMES);
        const struct object *old = object_map_get(before, object_key_bytes_of(&key));
        const struct object *new = object_map_get(after, object_key_bytes_of(&key));

        if (old != new) {
            assert_true(object_map_diff_next(&diff, &change));
            assert_ptr_equal(change.before, old);
            assert_ptr_equal(change.after, new);
        }
    }
    assert_false(object_map_diff_next(&diff, &change));
}

TEST(it_finds_exactly_the_objects_that_differ)
{
    struct dice dice = dice_start("object_map_diff", 93);
    struct object_map map = {0}, copies[COPIES] = {0};

    for (unsigned round = 0; round < 80; round++) {
        struct object_map *copy = &copies[dice_below(&dice, COPIES)];
        const unsigned resource = (unsigned)dice_below(&dice, RESOURCES);

        /* The tree grows to three levels, and then shrinks again. */
        for (uint64_t left = dice_below(&dice, round % 2 == 0 ? 4 : 600); left > 0; left--) {
            change_one(&map, &dice, dice_below(&dice, 20) < (round < 30 ? 2u : 19u));
        }
        assert_diff(copy, &map, resource, resource);
        assert_diff(&map, copy, 0, RESOURCES - 1);
        object_map_deinit(copy);
        object_map_ref(&map, copy);
    }
    for (unsigned i = 0; i < COPIES; i++) {
        object_map_deinit(&copies[i]);
    }
    object_map_deinit(&map);
}
