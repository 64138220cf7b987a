/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "schema/tree.h"
#include "state/delta.h"
#include "state/level.h"
#include "state/object.h"
#include "support/alloc_fault.h"
#include "support/dice.h"
#include "support/packed.h"

enum { ROUNDS = 3000, KEYS = 6, DEPTH = 11 };

static void assert_makes(const char *before, const char *after, const char *expected)
{
    AUTO(arena_deinit) struct arena arena = {0};
    AUTO(buffer_deinit) struct buffer from = {.size_max = SIZE_MAX};
    AUTO(buffer_deinit) struct buffer to = {.size_max = SIZE_MAX};
    AUTO(buffer_deinit) struct buffer wanted = {.size_max = SIZE_MAX};
    AUTO(buffer_deinit) struct buffer delta = {.size_max = SIZE_MAX};
    struct bytes bytes = packed(&wanted, expected);

    arena_init(&arena, 1 << 20);
    assert_int_equal(
        delta_make(packed(&from, before), packed(&to, after), LEVEL_NEWEST, &arena, &delta),
        ERR_OK);
    assert_int_equal(delta.size, bytes.size);
    assert_memory_equal(delta.base, bytes.base, bytes.size);
}

static void small_changes_make_small_deltas(void **cmocka_state)
{
    (void)cmocka_state;
    assert_makes("{'a':1,'b':2}", "{'b':2,'a':1}", "{}");
    assert_makes("{'a':1,'b':2}", "{'a':3,'c':4}", "{'a':[1,3],'b':[0],'c':[1,4]}");
    assert_makes("{'s':{'long':'a text that is long','x':1}}",
        "{'s':{'long':'a text that is long','x':2}}", "{'s':[2,{'x':[1,2]}]}");
    assert_makes("{'s':{'x':1}}", "{'s':{'y':2}}", "{'s':[1,{'y':2}]}");
    assert_makes("{'s':1}", "{'s':nil}", "{'s':[1,nil]}");
    assert_makes(
        "{'l':['a text that is long']}", "{'l':['a text that is long','b']}", "{'l':[3,{},['b']]}");
}

static void what_is_no_map_has_no_delta(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {0};
    AUTO(buffer_deinit) struct buffer delta = {.size_max = SIZE_MAX};

    (void)cmocka_state;
    arena_init(&arena, 1 << 20);
    assert_int_equal(
        delta_make(bytes_of("\x80", 1), bytes_of("\x90", 1), LEVEL_NEWEST, &arena, &delta),
        ERR_MALFORMED);
    assert_int_equal(delta_make(bytes_of("\x80", 1), bytes_of("\x81\xa1k\xa2v", 5), LEVEL_NEWEST,
                         &arena, &delta),
        ERR_MALFORMED);
    assert_int_equal(
        delta_make(bytes_of("\x81", 1), bytes_of("\x80", 1), LEVEL_NEWEST, &arena, &delta),
        ERR_MALFORMED);
}

/* A value like those of objects, `depth` levels deep at most. */
static struct doc roll(struct dice *dice, struct tree *tree, unsigned depth)
{
    static const char *const keys[KEYS] = {"", "a", "b", "metadata", "status", "conditions"};
    struct doc doc;
    uint64_t count = dice_below(dice, KEYS);

    switch (depth == 0 ? dice_below(dice, 3) : 1 + dice_below(dice, 5)) {
    case 0:
        return doc_null();
    case 1:
        return doc_int((int64_t)dice_below(dice, 3));
    case 2:
        return dice_below(dice, 2) == 0 ? doc_text("some text") : doc_bool(true);
    case 3:
        doc = doc_array();
        for (uint64_t i = 0; i < count; i++) {
            tree_append(tree, &doc, roll(dice, tree, depth - 1));
        }
        return doc;
    default:
        doc = doc_object();
        for (uint64_t i = 0; i < count; i++) {
            tree_set(tree, &doc, keys[dice_below(dice, KEYS)], roll(dice, tree, depth - 1));
        }
        return doc;
    }
}

/* A copy in which here and there something is different. */
static struct doc change(
    struct dice *dice, struct tree *tree, const struct doc *from, unsigned depth)
{
    struct doc doc = tree_shallow(tree, from);

    if (dice_below(dice, 6) == 0 || depth == 0) {
        return roll(dice, tree, depth);
    }
    for (uint32_t i = 0; doc.type == DOC_OBJECT && i < doc.count; i++) {
        doc.members[i].value = change(dice, tree, &from->members[i].value, depth - 1);
    }
    for (uint32_t i = 0; doc.type == DOC_ARRAY && i < doc.count; i++) {
        doc.elements[i] = change(dice, tree, &from->elements[i], depth - 1);
    }
    if (doc.type == DOC_OBJECT && dice_below(dice, 4) == 0) {
        (void)doc_object_remove(&doc, bytes_of_string("a"));
        tree_set(tree, &doc, "b", roll(dice, tree, depth - 1));
    }
    if (doc.type == DOC_ARRAY && doc.count > 0 && dice_below(dice, 4) == 0) {
        doc.count--;
    }
    return doc;
}

static void a_delta_that_was_made_makes_what_it_was_made_for(void **cmocka_state)
{
    struct dice dice = dice_start("delta_make", 11);

    (void)cmocka_state;
    for (unsigned i = 0; i < ROUNDS; i++) {
        AUTO(arena_deinit) struct arena arena = {0};
        AUTO(buffer_deinit) struct buffer before = {.size_max = SIZE_MAX};
        AUTO(buffer_deinit) struct buffer after = {.size_max = SIZE_MAX};
        AUTO(buffer_deinit) struct buffer delta = {.size_max = SIZE_MAX};
        AUTO(buffer_deinit) struct buffer made = {.size_max = OBJECT_BODY_MAX};
        struct doc from = doc_object(), to, back;
        bool is_usable;
        struct tree tree;
        arena_init(&arena, 64 << 20);
        tree_init(&tree, &arena);
        tree_set(&tree, &from, "spec", roll(&dice, &tree, DEPTH));
        tree_set(&tree, &from, "status", roll(&dice, &tree, 3));
        to = tree_shallow(&tree, &from);
        to.members[0].value = change(&dice, &tree, &from.members[0].value, DEPTH);
        to.members[1].value = change(&dice, &tree, &from.members[1].value, 3);
        assert_int_equal(tree.err, ERR_OK);
        assert_int_equal(doc_msgpack_encode(&from, DOC_WALK_AS_IS, &before), ERR_OK);
        assert_int_equal(doc_msgpack_encode(&to, DOC_WALK_AS_IS, &after), ERR_OK);
        assert_int_equal(
            delta_make(buffer_bytes(&before), buffer_bytes(&after), LEVEL_NEWEST, &arena, &delta),
            ERR_OK);
        assert_int_equal(delta_apply(buffer_bytes(&before), buffer_bytes(&delta), &made), ERR_OK);
        assert_int_equal(doc_msgpack_decode(buffer_bytes(&made), &arena, &back, NULL), ERR_OK);
        assert_true(doc_is_equal(&back, &to));
        buffer_clear(&made);
        assert_int_equal(delta_make_checked(buffer_bytes(&before), buffer_bytes(&after),
                             (struct delta_format){LEVEL_NEWEST, true}, &arena, &made, &is_usable),
            ERR_OK);
        assert_true(bytes_are_equal(buffer_bytes(&made), buffer_bytes(&delta)));
        assert_int_equal(is_usable, delta.size < after.size / 2);
    }
}

/* No delta can add a key a second time. */
static void a_delta_with_a_wrong_result_is_not_usable(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    AUTO(buffer_deinit) struct buffer from = {.size_max = SIZE_MAX};
    AUTO(buffer_deinit) struct buffer to = {.size_max = SIZE_MAX};
    AUTO(buffer_deinit) struct buffer delta = {.size_max = SIZE_MAX};
    bool is_usable = true;

    (void)cmocka_state;
    assert_int_equal(delta_make_checked(packed(&from, "{'long':'a text that is long','a':1}"),
                         packed(&to, "{'long':'a text that is long','a':1,'a':2}"),
                         (struct delta_format){LEVEL_NEWEST, true}, &arena, &delta, &is_usable),
        ERR_OK);
    assert_true(delta.size < to.size / 2);
    assert_false(is_usable);
}

static void without_memory_none_is_made(void **cmocka_state)
{
    long allocations = 0;
    bool has_failed;

    (void)cmocka_state;
    do {
        AUTO(arena_deinit) struct arena arena = {0};
        AUTO(buffer_deinit) struct buffer from = {.size_max = SIZE_MAX};
        AUTO(buffer_deinit) struct buffer to = {.size_max = SIZE_MAX};
        AUTO(buffer_deinit) struct buffer delta = {.size_max = SIZE_MAX};
        struct bytes before = packed(&from, "{'s':{'long':'a text that is long','l':[1,2]}}");
        struct bytes after = packed(&to, "{'s':{'long':'a text that is long','l':[1,3,4]}}");
        enum err err;
        arena_init(&arena, 1 << 20);
        alloc_fault_after(allocations++);
        err = delta_make(before, after, LEVEL_NEWEST, &arena, &delta);
        has_failed = alloc_fault_end();
        assert_int_equal(err, has_failed ? ERR_NO_MEMORY : ERR_OK);
    } while (has_failed);
    assert_in_range(allocations, 3, 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(small_changes_make_small_deltas),
        cmocka_unit_test(what_is_no_map_has_no_delta),
        cmocka_unit_test(a_delta_that_was_made_makes_what_it_was_made_for),
        cmocka_unit_test(a_delta_with_a_wrong_result_is_not_usable),
        cmocka_unit_test(without_memory_none_is_made),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
