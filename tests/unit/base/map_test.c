/* SPDX-License-Identifier: Apache-2.0 */
#include "base/map.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/auto.h"
#include "support/alloc_fault.h"

enum { COUNT = 2000 };

static char keys[COUNT][16];
static const uint8_t seed[SIPHASH_KEY_SIZE] = {1, 2, 3};

static struct bytes key_of(int i)
{
    return bytes_of_string(keys[i]);
}

static int make_keys(void **cmocka_state)
{
    (void)cmocka_state;
    for (int i = 0; i < COUNT; i++) {
        snprintf(keys[i], sizeof keys[i], "key-%d", i);
    }
    return 0;
}

/* Check that the walk shows the keys `from`, `from + step` and so on, `count` of them. */
static void assert_walk(const struct map *map, int from, int step, int count)
{
    uint32_t cursor = 0;
    struct bytes key;
    void *value;
    int seen = 0;

    while (map_next(map, &cursor, &key, &value)) {
        assert_ptr_equal(value, keys[from + step * seen]);
        assert_true(bytes_are_equal(key, key_of(from + step * seen)));
        seen++;
    }
    assert_int_equal(seen, count);
}

static void entries_are_found_and_walked_in_order_of_insertion(void **cmocka_state)
{
    AUTO(map_deinit) struct map map;

    (void)cmocka_state;
    map_init(&map, seed, COUNT);
    assert_null(map_get(&map, key_of(0)));
    assert_null(map_remove(&map, key_of(0)));
    for (int i = 0; i < COUNT; i++) {
        assert_int_equal(map_set(&map, key_of(i), keys[i]), ERR_OK);
    }
    for (int i = 0; i < COUNT; i++) {
        assert_ptr_equal(map_get(&map, key_of(i)), keys[i]);
    }
    assert_null(map_get(&map, bytes_of_string("key-")));
    assert_walk(&map, 0, 1, COUNT);
    for (int i = 0; i < COUNT; i += 2) {
        assert_ptr_equal(map_remove(&map, key_of(i)), keys[i]);
        assert_null(map_get(&map, key_of(i)));
    }
    assert_int_equal(map.count, COUNT / 2);
    assert_walk(&map, 1, 2, COUNT / 2);
}

static void a_second_value_keeps_the_place_of_the_first(void **cmocka_state)
{
    AUTO(map_deinit) struct map map;
    uint32_t cursor = 0;
    struct bytes key;
    void *value;

    (void)cmocka_state;
    map_init(&map, seed, 10);
    assert_int_equal(map_set(&map, key_of(0), keys[0]), ERR_OK);
    assert_int_equal(map_set(&map, key_of(1), keys[1]), ERR_OK);
    assert_int_equal(map_set(&map, key_of(0), keys[5]), ERR_OK);
    assert_int_equal(map.count, 2);
    assert_true(map_next(&map, &cursor, &key, &value));
    assert_ptr_equal(value, keys[5]);
}

static void a_full_map_refuses_new_keys_only(void **cmocka_state)
{
    AUTO(map_deinit) struct map map;

    (void)cmocka_state;
    map_init(&map, seed, 2);
    assert_int_equal(map_set(&map, key_of(0), keys[0]), ERR_OK);
    assert_int_equal(map_set(&map, key_of(1), keys[1]), ERR_OK);
    assert_int_equal(map_set(&map, key_of(2), keys[2]), ERR_TOO_MANY);
    assert_int_equal(map_set(&map, key_of(1), keys[3]), ERR_OK);
    assert_ptr_equal(map_remove(&map, key_of(0)), keys[0]);
    assert_int_equal(map_set(&map, key_of(2), keys[2]), ERR_OK);
}

static void a_sliding_window_does_not_grow(void **cmocka_state)
{
    AUTO(map_deinit) struct map map;

    (void)cmocka_state;
    map_init(&map, seed, 10);
    for (int i = 0; i < COUNT; i++) {
        if (i >= 10) {
            assert_ptr_equal(map_remove(&map, key_of(i - 10)), keys[i - 10]);
        }
        assert_int_equal(map_set(&map, key_of(i), keys[i]), ERR_OK);
        assert_walk(&map, i >= 10 ? i - 9 : 0, 1, i >= 10 ? 10 : i + 1);
    }
    assert_true(map.capacity <= 16);
}

static void entries_may_be_removed_during_a_walk(void **cmocka_state)
{
    AUTO(map_deinit) struct map map;
    uint32_t cursor = 0;
    struct bytes key;
    void *value;
    int seen = 0;

    (void)cmocka_state;
    map_init(&map, seed, COUNT);
    for (int i = 0; i < 100; i++) {
        assert_int_equal(map_set(&map, key_of(i), keys[i]), ERR_OK);
    }
    while (map_next(&map, &cursor, &key, &value)) {
        assert_ptr_equal(value, keys[seen++]);
        assert_ptr_equal(map_remove(&map, key), value);
    }
    assert_int_equal(seen, 100);
    assert_int_equal(map.count, 0);
}

static void the_order_does_not_depend_on_the_seed(void **cmocka_state)
{
    for (uint8_t n = 0; n < 8; n++) {
        AUTO(map_deinit) struct map map;
        uint8_t other_seed[SIPHASH_KEY_SIZE] = {n};

        map_init(&map, other_seed, COUNT);
        for (int i = 0; i < 100; i++) {
            assert_int_equal(map_set(&map, key_of(i), keys[i]), ERR_OK);
        }
        assert_walk(&map, 0, 1, 100);
    }
    (void)cmocka_state;
}

static void a_failed_allocation_leaves_the_map_as_it_was(void **cmocka_state)
{
    bool has_failed = true;

    (void)cmocka_state;
    for (long n = 0; has_failed; n++) {
        AUTO(map_deinit) struct map map;
        int count = 0;

        map_init(&map, seed, COUNT);
        alloc_fault_after(n);
        for (int i = 0; i < 100; i++) {
            enum err err = map_set(&map, key_of(count), keys[count]);

            assert_true(err == ERR_OK || err == ERR_NO_MEMORY);
            count += err == ERR_OK;
        }
        has_failed = alloc_fault_end();
        assert_int_equal(count, has_failed ? 99 : 100);
        assert_walk(&map, 0, 1, count);
    }
}

static void setting_a_removed_key_again_takes_no_further_slot(void **cmocka_state)
{
    enum { KEPT = 1100, ROUNDS = 900 }; /* Their sum needs no rebuild. */
    AUTO(map_deinit) struct map map;
    uint32_t slots_used = 0;

    (void)cmocka_state;
    map_init(&map, seed, COUNT);
    for (int i = 0; i < KEPT; i++) {
        assert_int_equal(map_set(&map, key_of(i), keys[i]), ERR_OK);
    }
    for (int i = 0; i < ROUNDS; i++) {
        assert_ptr_equal(map_remove(&map, key_of(i % 3)), keys[i % 3]);
        assert_int_equal(map_set(&map, key_of(i % 3), keys[i % 3]), ERR_OK);
    }
    for (uint32_t i = 0; i < 2 * map.capacity; i++) {
        slots_used += map.slots[i] != 0;
    }
    assert_int_equal(slots_used, KEPT);
    for (int i = 0; i < KEPT; i++) {
        assert_ptr_equal(map_get(&map, key_of(i)), keys[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(entries_are_found_and_walked_in_order_of_insertion),
        cmocka_unit_test(a_second_value_keeps_the_place_of_the_first),
        cmocka_unit_test(a_full_map_refuses_new_keys_only),
        cmocka_unit_test(a_sliding_window_does_not_grow),
        cmocka_unit_test(setting_a_removed_key_again_takes_no_further_slot),
        cmocka_unit_test(entries_may_be_removed_during_a_walk),
        cmocka_unit_test(the_order_does_not_depend_on_the_seed),
        cmocka_unit_test(a_failed_allocation_leaves_the_map_as_it_was),
    };

    return cmocka_run_group_tests(tests, make_keys, NULL);
}
