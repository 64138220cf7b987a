/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>

#include "base/auto.h"
#include "schema/patch_merge.h"
#include "schema/tree.h"
#include "support/wire_vector.h"

static void assert_merges(const char *target, const char *patch, const char *expected)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc before, change, wanted, copy, made;

    arena_init(&arena, 1 << 20);
    before = wire_vector_json(target, &arena);
    copy = wire_vector_json(target, &arena);
    change = wire_vector_json(patch, &arena);
    wanted = wire_vector_json(expected, &arena);
    assert_int_equal(patch_merge(&before, &change, &arena, &made), ERR_OK);
    wire_vector_assert_equal(&made, &wanted);
    wire_vector_assert_equal(&before, &copy);
}

static void the_examples_of_rfc_7386_hold(void **cmocka_state)
{
    static const char *const samples[][3] = {
        {"{\"a\":\"b\"}", "{\"a\":\"c\"}", "{\"a\":\"c\"}"},
        {"{\"a\":\"b\"}", "{\"b\":\"c\"}", "{\"a\":\"b\",\"b\":\"c\"}"},
        {"{\"a\":\"b\"}", "{\"a\":null}", "{}"},
        {"{\"a\":\"b\",\"b\":\"c\"}", "{\"a\":null}", "{\"b\":\"c\"}"},
        {"{\"a\":[\"b\"]}", "{\"a\":\"c\"}", "{\"a\":\"c\"}"},
        {"{\"a\":\"c\"}", "{\"a\":[\"b\"]}", "{\"a\":[\"b\"]}"},
        {"{\"a\":{\"b\":\"c\"}}", "{\"a\":{\"b\":\"d\",\"c\":null}}", "{\"a\":{\"b\":\"d\"}}"},
        {"{\"a\":[{\"b\":\"c\"}]}", "{\"a\":[1]}", "{\"a\":[1]}"},
        {"[\"a\",\"b\"]", "[\"c\",\"d\"]", "[\"c\",\"d\"]"},
        {"{\"a\":\"b\"}", "[\"c\"]", "[\"c\"]"},
        {"{\"a\":\"foo\"}", "null", "null"},
        {"{\"a\":\"foo\"}", "\"bar\"", "\"bar\""},
        {"{\"e\":null}", "{\"a\":1}", "{\"e\":null,\"a\":1}"},
        {"[1,2]", "{\"a\":\"b\",\"c\":null}", "{\"a\":\"b\"}"},
        {"{}", "{\"a\":{\"bb\":{\"ccc\":null}}}", "{\"a\":{\"bb\":{}}}"},
    };
    (void)cmocka_state;

    for (size_t i = 0; i < sizeof samples / sizeof samples[0]; i++) {
        assert_merges(samples[i][0], samples[i][1], samples[i][2]);
    }
}

static void objects_in_a_list_lose_their_null_members(void **cmocka_state)
{
    (void)cmocka_state;
    assert_merges("{}", "{\"a\":[null,{\"b\":[{\"c\":null}]}]}", "{\"a\":[null,{\"b\":[{}]}]}");
}

static void a_recorded_patch_gives_the_recorded_object(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct wire_vector before, vector;
    struct doc made;
    (void)cmocka_state;

    arena_init(&arena, 1 << 22);
    wire_vector_load(&before, "080-dep-patch-smp-replace", &arena);
    wire_vector_load(&vector, "081-dep-patch-merge", &arena);
    assert_int_equal(patch_merge(before.response, vector.request, &arena, &made), ERR_OK);
    wire_vector_assert_equal(tree_at(&made, "spec"), tree_at(vector.response, "spec"));
    wire_vector_assert_equal(
        tree_at(&made, "metadata.annotations"), tree_at(vector.response, "metadata.annotations"));
}

static void want_of_memory_is_an_error(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {0};
    AUTO(arena_deinit) struct arena none = {0};
    struct doc target, made;
    (void)cmocka_state;

    arena_init(&arena, 1 << 16);
    target = wire_vector_json("{\"a\":{\"b\":1}}", &arena);
    assert_int_equal(patch_merge(&target, &target, &none, &made), ERR_TOO_BIG);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_examples_of_rfc_7386_hold),
        cmocka_unit_test(objects_in_a_list_lose_their_null_members),
        cmocka_unit_test(a_recorded_patch_gives_the_recorded_object),
        cmocka_unit_test(want_of_memory_is_an_error),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
