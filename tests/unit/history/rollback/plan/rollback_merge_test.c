/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/plan/rollback_merge.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/doc_yaml.h"
#include "schema/builtin.h"
#include "unit/unit.h"

static void check(
    const char *before, const char *after, const char *now, const char *merged, bool is_partial)
{
    AUTO(arena_deinit) struct arena arena = {0};
    const char *texts[] = {before, after, now, merged};
    struct doc docs[4], made;
    struct tree tree;
    bool found;

    arena_init(&arena, 1 << 20);
    tree_init(&tree, &arena);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(
            doc_yaml_decode(bytes_of_string(texts[i]), &arena, &docs[i], NULL), ERR_OK);
    }
    made = rollback_merge_by_lines(&tree, builtin_kind(KIND_POD),
        (struct rollback_versions){&docs[0], &docs[1], &docs[2]}, &found);
    assert_int_equal(tree.err, ERR_OK);
    assert_true(doc_is_equal(&made, &docs[3]));
    assert_int_equal(found, is_partial);
}

TEST(a_change_is_reverted)
{
    check("{a: 1}", "{a: 2, b: 3}", "{a: 2, b: 3}", "{a: 1}", false);
    check("{a: 1, c: 4}", "{a: 2}", "{a: 2, d: 5}", "{a: 1, c: 4, d: 5}", false);
    check("{a: {b: 1}}", "{a: {b: 2}}", "{a: {b: 2, c: 3}}", "{a: {b: 1, c: 3}}", false);
    check("{}", "{labels: {a: 1}}", "{labels: {a: 1, b: 2}}", "{labels: {b: 2}}", false);
    check("{data: {a: 1}}", "{}", "{data: {b: 2}}", "{data: {a: 1, b: 2}}", false);
}

TEST(later_changes_by_others_are_kept)
{
    check("{a: 1}", "{a: 2}", "{a: 3}", "{a: 3}", true);
    check("{a: 1}", "{a: 2}", "{}", "{}", true);
    check("{a: 1, b: 1}", "{a: 2, b: 1}", "{a: 1, b: 7}", "{a: 1, b: 7}", false);
}

#define ENV(items) "{spec: {containers: [{name: c, env: [" items "]}]}}"
#define SET(name, value) "{name: " #name ", value: " #value "},"

TEST(list_items_are_matched_by_their_keys)
{
    check(ENV(SET(DEBUG, 0) SET(TLS, 1)), ENV(SET(DEBUG, 1) SET(TLS, 1)),
        ENV(SET(TLS, 1) SET(LOG, 1)), ENV(SET(TLS, 1) SET(LOG, 1)), true);
    check(
        ENV(SET(A, 0)), ENV(SET(A, 1)), ENV(SET(B, 1) SET(A, 1)), ENV(SET(B, 1) SET(A, 0)), false);
    check("{spec: {containers: [{name: c}]}}", ENV(SET(A, 1)), ENV(SET(A, 1) SET(B, 1)),
        ENV(SET(B, 1)), false);
}

TEST(items_return_to_their_place)
{
    check(ENV(SET(A, 1) SET(B, 1) SET(C, 1)), ENV(SET(A, 1) SET(C, 1)),
        ENV(SET(D, 1) SET(A, 1) SET(C, 1)), ENV(SET(D, 1) SET(A, 1) SET(B, 1) SET(C, 1)), false);
    check(ENV(SET(A, 1) SET(B, 1)), ENV(SET(B, 1) SET(A, 1)), ENV(SET(B, 2) SET(A, 1)),
        ENV(SET(A, 1) SET(B, 2)), false);
}

TEST(adjacent_items_without_unique_keys_conflict)
{
    check("{a: [0, 1]}", "{a: [1, 1]}", "{a: [1, 2]}", "{a: [1, 2]}", true);
    check(ENV(SET(A, 0) SET(A, 1)), ENV(SET(A, 1) SET(A, 1)), ENV(SET(A, 1)), ENV(SET(A, 1)), true);
}

TEST(a_list_without_keys_is_merged_by_lines)
{
    check("{a: ['0', x, 1]}", "{a: ['1', x, 1]}", "{a: ['1', x, 2]}", "{a: ['0', x, 2]}", false);
    check("{a: [{b: 1, c: {d: 1}}]}", "{a: [{b: 2, c: {d: 1}}]}", "{a: [{b: 2, c: {d: 2}}, e]}",
        "{a: [{b: 1, c: {d: 2}}, e]}", false);
}

#define RULE(host, port) "{host: " #host ", http: {a: 1, b: 2, port: " #port ", s: 3, t: 4}},"
#define RULES(rules) "{a: [" rules "]}"

TEST(a_reordered_list_is_not_merged)
{
    const char *swapped = RULES(RULE(b, 80) RULE(a, 80)), *edited = RULES(RULE(a, 81) RULE(b, 80));

    check(edited, RULES(RULE(a, 80) RULE(b, 80)), swapped, swapped, true);
    check(swapped, RULES(RULE(a, 80) RULE(b, 80)), edited, edited, true);
    check("{a: [p, q]}", "{a: [p, q, bad]}", "{a: [bad, p, q]}", "{a: [bad, p, q]}", true);
    check(
        "{a: [p, q]}", "{a: [p, q, bad]}", "{a: [bad, p, q, bad]}", "{a: [bad, p, q, bad]}", true);
}

TEST(similar_items_do_not_count_as_moved)
{
    check(RULES(RULE(a, 81) RULE(b, 80)), RULES(RULE(a, 80) RULE(b, 80)),
        RULES(RULE(a, 80) RULE(b, 80) RULE(c, 80)), RULES(RULE(a, 81) RULE(b, 80) RULE(c, 80)),
        false);
}

TEST(lines_that_do_not_rebuild_the_list_are_not_merged)
{
    check("{a: [1, \" x\\n y\", 1]}", "{a: [2, \" x\\n y\", 1]}", "{a: [2, \" x\\n y\", 2]}",
        "{a: [2, \" x\\n y\", 2]}", true);
}

#define SOURCE(source, more)                                                                       \
    "{spec: {containers: [{name: c, env: [{name: A}, {name: A, valueFrom: {" source                \
    ": {key: k" more "}}}]}]}}"

TEST(a_line_does_not_move_to_a_parent_that_has_no_such_field)
{
    check(SOURCE("configMapKeyRef", ""), SOURCE("secretKeyRef", ""),
        SOURCE("secretKeyRef", ", name: s"), SOURCE("configMapKeyRef", ", name: s"), false);
    check(SOURCE("fileKeyRef", ""), SOURCE("secretKeyRef", ""), SOURCE("secretKeyRef", ", name: s"),
        SOURCE("secretKeyRef", ", name: s"), true);
}

#define ALERTS(time, first, second)                                                                \
    "{rules: [{for: " time "}, {x: \"a\\n" first "b\\nc\\n\"}, {x: \"d\\n" second "e\\n\"}]}"

TEST(a_moved_bracket_is_no_reordering)
{
    check(ALERTS("1h", ")\\n", ""), ALERTS("30m", ")\\n", ""), ALERTS("30m", "", ")\\n"),
        ALERTS("1h", "", ")\\n"), false);
}
