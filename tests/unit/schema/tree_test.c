/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>

#include "base/auto.h"
#include "schema/tree.h"

static void trees_are_built_and_read(void **cmocka_state)
{
    static const char *const words[] = {"a", "b", NULL};
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc object = doc_object(), *below;
    struct tree tree;
    (void)cmocka_state;

    arena_init(&arena, 1 << 16);
    tree_init(&tree, &arena);
    tree_set(&tree, &object, "text", tree_format(&tree, "%d-%s", 7, "x"));
    tree_set(&tree, &object, "count", doc_int(3));
    tree_set(&tree, &object, "yes", doc_bool(true));
    tree_set(&tree, &object, "list", tree_strings(&tree, words));
    below = tree_object_in(&tree, &object, "below");
    tree_set(&tree, below, "null", doc_null());
    assert_int_equal(tree.err, ERR_OK);
    assert_true(tree_is_word(tree_text(&object, "text"), "7-x"));
    assert_int_equal(tree_text(&object, "count").size, 0);
    assert_int_equal(tree_int(&object, "count"), 3);
    assert_int_equal(tree_int(&object, "text"), 0);
    assert_true(tree_is_true(&object, "yes"));
    assert_false(tree_is_true(&object, "no"));
    assert_int_equal(tree_count(tree_at(&object, "list")), 2);
    assert_int_equal(tree_count(NULL), 0);
    assert_true(tree_has(tree_at(&object, "list"), &tree_at(&object, "list")->elements[1]));
    assert_false(tree_has(tree_at(&object, "list"), tree_at(&object, "text")));
    assert_false(tree_has(&object, tree_at(&object, "text")));
    assert_false(tree_has(NULL, tree_at(&object, "text")));
    assert_null(tree_at(&object, "below.null"));
    assert_null(tree_at(NULL, "below"));
    *tree_member(&object, "count") = doc_int(4);
    assert_int_equal(tree_int(&object, "count"), 4);
    assert_null(tree_member(&object, "nothing"));
    assert_ptr_equal(tree_object_in(&tree, &object, "below"), tree_member(&object, "below"));
}

static void an_object_gets_what_it_lacks(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc object = doc_object(), from = doc_object();
    struct tree tree;
    (void)cmocka_state;

    arena_init(&arena, 1 << 16);
    tree_init(&tree, &arena);
    tree_fill(&tree, &object, "to", &from);
    tree_fill(&tree, &object, "to", NULL);
    assert_null(tree_at(&object, "to"));
    tree_set(&tree, &from, "a", doc_int(1));
    tree_set(&tree, &object, "from", from);
    tree_fill(&tree, &object, "to", tree_at(&object, "from"));
    tree_set(&tree, &from, "a", doc_int(2));
    tree_set(&tree, &from, "b", doc_int(3));
    tree_fill(&tree, &object, "to", &from);
    assert_int_equal(tree_int(tree_at(&object, "to"), "a"), 1);
    assert_int_equal(tree_int(tree_at(&object, "to"), "b"), 3);
}

static void filling_from_anything_but_a_map_or_null_fails(void **cmocka_state)
{
    struct doc element = doc_int(1);
    const struct doc values[] = {doc_null(), doc_text("n1"), doc_text(""), doc_bool(true),
        doc_int(1), doc_array(), {.type = DOC_ARRAY, .count = 1, .elements = &element}};
    (void)cmocka_state;

    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 16};
        struct tree tree = {.arena = &arena};
        struct doc object = doc_object();

        tree_fill(&tree, &object, "to", &values[i]);
        assert_int_equal(tree.err, values[i].type == DOC_NULL ? ERR_OK : ERR_MALFORMED);
        assert_int_equal(object.count, 0);
    }
}

static void the_first_failure_sticks(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc object = doc_object(), array = doc_array();
    struct tree tree;
    (void)cmocka_state;

    arena_init(&arena, 0);
    tree_init(&tree, &arena);
    tree_set(&tree, &object, "a", doc_int(1));
    assert_int_equal(tree.err, ERR_TOO_BIG);
    tree_append(&tree, &array, doc_int(1));
    assert_int_equal(tree_format(&tree, "x").type, DOC_NULL);
    assert_int_equal(tree_copy_text(&tree, bytes_of_string("x")).type, DOC_NULL);
    assert_null(tree_object_in(&tree, &object, "b"));
    assert_int_equal(object.count, 0);
    assert_int_equal(array.count, 0);
    assert_int_equal(tree.err, ERR_TOO_BIG);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(trees_are_built_and_read),
        cmocka_unit_test(an_object_gets_what_it_lacks),
        cmocka_unit_test(filling_from_anything_but_a_map_or_null_fails),
        cmocka_unit_test(the_first_failure_sticks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
