/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>

#include "base/auto.h"
#include "schema/patch_json.h"
#include "schema/tree.h"
#include "support/wire_vector.h"

static enum err patch(const char *target, const char *operations, const char *expected)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc before, change, wanted, made;
    struct error error = {0};
    enum err err;

    arena_init(&arena, 1 << 20);
    before = wire_vector_json(target, &arena);
    change = wire_vector_json(operations, &arena);
    err = patch_json(&before, &change, &arena, &made, &error);
    assert_int_equal(err, error.code);
    if (err == ERR_OK) {
        wanted = wire_vector_json(expected, &arena);
        wire_vector_assert_equal(&made, &wanted);
        wanted = wire_vector_json(target, &arena);
        wire_vector_assert_equal(&before, &wanted);
    }
    return err;
}

static void the_examples_of_rfc_6902_hold(void **cmocka_state)
{
    static const char *const samples[][3] = {
        {"{\"foo\":\"bar\"}", "[{\"op\":\"add\",\"path\":\"/baz\",\"value\":\"qux\"}]",
            "{\"baz\":\"qux\",\"foo\":\"bar\"}"},
        {"{\"foo\":[\"bar\",\"baz\"]}", "[{\"op\":\"add\",\"path\":\"/foo/1\",\"value\":\"qux\"}]",
            "{\"foo\":[\"bar\",\"qux\",\"baz\"]}"},
        {"{\"baz\":\"qux\",\"foo\":\"bar\"}", "[{\"op\":\"remove\",\"path\":\"/baz\"}]",
            "{\"foo\":\"bar\"}"},
        {"{\"foo\":[1,2,3]}", "[{\"op\":\"remove\",\"path\":\"/foo/1\"}]", "{\"foo\":[1,3]}"},
        {"{\"baz\":\"qux\"}", "[{\"op\":\"replace\",\"path\":\"/baz\",\"value\":\"boo\"}]",
            "{\"baz\":\"boo\"}"},
        {"{\"a\":{\"b\":1,\"c\":2},\"d\":{}}",
            "[{\"op\":\"move\",\"from\":\"/a/b\",\"path\":\"/d/e\"}]",
            "{\"a\":{\"c\":2},\"d\":{\"e\":1}}"},
        {"{\"foo\":[1,2,3,4]}", "[{\"op\":\"move\",\"from\":\"/foo/1\",\"path\":\"/foo/3\"}]",
            "{\"foo\":[1,3,4,2]}"},
        {"{\"a\":{\"b\":1}}",
            "[{\"op\":\"copy\",\"from\":\"/a\",\"path\":\"/c\"},"
            "{\"op\":\"replace\",\"path\":\"/c/b\",\"value\":2}]",
            "{\"a\":{\"b\":1},\"c\":{\"b\":2}}"},
        {"{\"baz\":\"qux\"}", "[{\"op\":\"test\",\"path\":\"/baz\",\"value\":\"qux\"}]",
            "{\"baz\":\"qux\"}"},
        {"{\"/\":9,\"~1\":10}", "[{\"op\":\"test\",\"path\":\"/~01\",\"value\":10}]",
            "{\"/\":9,\"~1\":10}"},
        {"{\"foo\":[\"bar\"]}", "[{\"op\":\"add\",\"path\":\"/foo/-\",\"value\":[\"a\"]}]",
            "{\"foo\":[\"bar\",[\"a\"]]}"},
        {"{}", "[{\"op\":\"add\",\"path\":\"\",\"value\":{\"a\":1}}]", "{\"a\":1}"},
        {"{}", "[{\"op\":\"replace\",\"path\":\"/a\",\"value\":2}]", "{\"a\":2}"},
        {"{\"\":1}", "[{\"op\":\"replace\",\"path\":\"/\",\"value\":2}]", "{\"\":2}"},
        {"{\"a\":1}", "[{\"op\":\"move\",\"from\":\"/a\",\"path\":\"/a\"}]", "{\"a\":1}"},
        {"{\"a\":1}", "[{\"op\":\"test\",\"path\":\"/b\",\"value\":null}]", "{\"a\":1}"},
    };
    (void)cmocka_state;

    for (size_t i = 0; i < sizeof samples / sizeof samples[0]; i++) {
        assert_int_equal(patch(samples[i][0], samples[i][1], samples[i][2]), ERR_OK);
    }
}

static void what_does_not_apply_changes_nothing(void **cmocka_state)
{
    static const char *const operations[] = {"[{\"op\":\"remove\",\"path\":\"/b\"}]",
        "[{\"op\":\"replace\",\"path\":\"/b/c\",\"value\":1}]",
        "[{\"op\":\"add\",\"path\":\"/b/c\",\"value\":1}]",
        "[{\"op\":\"add\",\"path\":\"/a/5\",\"value\":1}]",
        "[{\"op\":\"add\",\"path\":\"/a/01\",\"value\":1}]",
        "[{\"op\":\"add\",\"path\":\"/a/x\",\"value\":1}]",
        "[{\"op\":\"copy\",\"from\":\"/b\",\"path\":\"/c\"}]",
        "[{\"op\":\"move\",\"from\":\"/b\",\"path\":\"/b\"}]",
        "[{\"op\":\"move\",\"from\":\"/a\",\"path\":\"/a/0\"}]",
        "[{\"op\":\"remove\",\"path\":\"\"}]", "[{\"op\":\"remove\",\"path\":\"a\"}]"};
    (void)cmocka_state;

    for (size_t i = 0; i < sizeof operations / sizeof operations[0]; i++) {
        assert_int_equal(patch("{\"a\":[1]}", operations[i], "{}"), ERR_INVALID);
    }
    assert_int_equal(
        patch("[1]", "[{\"op\":\"test\",\"path\":\"/0\",\"value\":2}]", "[]"), ERR_CONFLICT);
}

static void what_is_no_patch_is_refused(void **cmocka_state)
{
    static const char *const operations[] = {"{}", "[1]", "[{}]", "[{\"op\":\"add\"}]",
        "[{\"op\":\"copy\",\"path\":\"/a\"}]", "[{\"op\":\"nope\",\"path\":\"/a\"}]",
        "[{\"op\":\"remove\",\"path\":1}]"};
    (void)cmocka_state;

    for (size_t i = 0; i < sizeof operations / sizeof operations[0]; i++) {
        assert_int_equal(patch("{\"a\":[1]}", operations[i], "{}"), ERR_MALFORMED);
    }
    /* As in Kubernetes, a missing value is null. */
    assert_int_equal(patch("{}", "[{\"op\":\"add\",\"path\":\"/a\"}]", "{\"a\":null}"), ERR_OK);
}

static void copies_of_copies_end_at_the_arena(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc before, change = doc_array(), operation, made;
    (void)cmocka_state;

    arena_init(&arena, 1 << 20);
    before = wire_vector_json("{\"a\":[1]}", &arena);
    operation = wire_vector_json("{\"op\":\"copy\",\"from\":\"/a\",\"path\":\"/a/-\"}", &arena);
    for (int i = 0; i < 60; i++) {
        assert_int_equal(doc_array_append(&change, &arena, operation), ERR_OK);
    }
    assert_int_equal(patch_json(&before, &change, &arena, &made, NULL), ERR_TOO_BIG);
}

static void a_recorded_patch_gives_the_recorded_object(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct wire_vector before, vector;
    struct doc made;
    (void)cmocka_state;

    arena_init(&arena, 1 << 22);
    wire_vector_load(&before, "081-dep-patch-merge", &arena);
    wire_vector_load(&vector, "082-dep-patch-json", &arena);
    assert_int_equal(patch_json(before.response, vector.request, &arena, &made, NULL), ERR_OK);
    wire_vector_assert_equal(tree_at(&made, "spec"), tree_at(vector.response, "spec"));
}

static void a_negative_index_counts_from_the_end(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(patch("[1,2]", "[{\"op\":\"remove\",\"path\":\"/-1\"}]", "[1]"), ERR_OK);
    assert_int_equal(
        patch("[1,2]", "[{\"op\":\"add\",\"path\":\"/-1\",\"value\":3}]", "[1,2,3]"), ERR_OK);
    assert_int_equal(
        patch("[1,2]", "[{\"op\":\"replace\",\"path\":\"/-2\",\"value\":3}]", "[3,2]"), ERR_OK);
    assert_int_equal(patch("[1,2]", "[{\"op\":\"remove\",\"path\":\"/-3\"}]", "[]"), ERR_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_examples_of_rfc_6902_hold),
        cmocka_unit_test(what_does_not_apply_changes_nothing),
        cmocka_unit_test(what_is_no_patch_is_refused),
        cmocka_unit_test(copies_of_copies_end_at_the_arena),
        cmocka_unit_test(a_recorded_patch_gives_the_recorded_object),
        cmocka_unit_test(a_negative_index_counts_from_the_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
