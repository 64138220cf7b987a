/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/plan/doc_path.h"

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "unit/unit.h"

TEST(setting_a_path_does_not_modify_shared_values)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc doc, copy, one = doc_int(1);
    struct tree tree;

    arena_init(&arena, 1 << 20);
    tree_init(&tree, &arena);
    assert_int_equal(
        doc_yaml_decode(bytes_of_string("{a: {b.c: {d: 5}}, e: null}"), &arena, &doc, NULL),
        ERR_OK);
    copy = tree_shallow(&tree, &doc);
    doc_path_set(&tree, &copy, "a b.c d", &one);
    doc_path_set(&tree, &copy, "e f", &one);
    assert_int_equal(doc_path_get(&copy, "a b.c d")->integer, 1);
    assert_int_equal(doc_path_get(&doc, "a b.c d")->integer, 5);
    assert_int_equal(doc_path_get(&copy, "e f")->integer, 1);
    doc_path_set(&tree, &copy, "a b.c d", NULL);
    assert_null(doc_path_get(&copy, "a b.c d"));
    doc_path_set(&tree, &copy, "x y z", NULL);
    assert_null(doc_path_get(&copy, "x"));
    doc_path_set(&tree, &copy, "e f g", NULL);
    assert_true(doc_is_equal(doc_path_get(&copy, "e f"), &one));
    assert_int_equal(tree.err, ERR_OK);
}
