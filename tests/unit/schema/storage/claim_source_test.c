/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/storage/claim_source.h"

#include "support/validation_case.h"

static void check(const char *given, const char *expected)
{
    AUTO(arena_deinit) struct arena arena;
    struct doc doc, wanted;
    struct tree tree;

    arena_init(&arena, VALIDATION_CASE_MEMORY);
    tree_init(&tree, &arena);
    doc = validation_case_yaml(&arena, given);
    wanted = validation_case_yaml(&arena, expected);
    doc = claim_source_mirror(&tree, &doc, NULL);
    assert_true(doc_is_equal(&doc, &wanted));
}

static void each_source_field_fills_the_other(void **cmocka_state)
{
    (void)cmocka_state;
#define CLAIM "{kind: PersistentVolumeClaim, name: a}"
    check("{dataSource: " CLAIM "}", "{dataSource: " CLAIM ", dataSourceRef: " CLAIM "}");
    check("{dataSourceRef: " CLAIM "}", "{dataSource: " CLAIM ", dataSourceRef: " CLAIM "}");
}

static void a_lone_source_of_another_kind_is_dropped(void **cmocka_state)
{
    (void)cmocka_state;
    check("{dataSource: {kind: Other, name: a}}", "{}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_source_field_fills_the_other),
        cmocka_unit_test(a_lone_source_of_another_kind_is_dropped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
