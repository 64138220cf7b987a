/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/plan/rollback_merge.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/doc_yaml.h"
#include "schema/builtin.h"
#include "support/yaml_doc.h"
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

static void check_conflict(const char *before, const char *after, const char *now)
{
    check(before, after, now, now, true);
}

TEST(a_value_that_changed_its_type_or_is_new_is_not_merged)
{
    check_conflict("{a: 1}", "{a: {b: 1}}", "{a: {b: 1, c: 2}}");
    check_conflict("{a: {b: 1}}", "{a: 1}", "{a: {b: 1, c: 2}}");
    check_conflict("{}", "{a: {b: 1}}", "{a: {b: 1, c: 2}}");
    check_conflict("{spec: {}}", "{spec: {securityContext: {runAsUser: 1}}}",
        "{spec: {securityContext: {runAsUser: 1, fsGroup: 2}}}");
    check_conflict("{}", "{data: 1}", "{data: 2}");
}

TEST(sets_and_maps_are_merged_by_entry)
{
    check("{metadata: {finalizers: [a]}}", "{metadata: {finalizers: [a, b]}}",
        "{metadata: {finalizers: [b, c, a]}}", "{metadata: {finalizers: [c, a]}}", false);
    check("{}", "{annotations: {a: 1}}", "{annotations: {a: 1, b: 2}}", "{annotations: {b: 2}}",
        false);
    check("{data: {}}", "{data: {a: 1}}", "{data: {a: 1}, b: 2}", "{data: {}, b: 2}", false);
    check("{a: 1, data: {k: 1}}", "{a: 2, data: {k: 1}}", "{a: 2, data: {}}", "{a: 1, data: {}}",
        false);
}

#define A SET(A, a)
#define B SET(B, b)
#define C SET(C, c)

TEST(a_later_order_stays)
{
    check(ENV(A SET(B, 0)), ENV(A B), ENV(B A), ENV(SET(B, 0) A), false);
    check(ENV(A B), ENV(B A), ENV(A B C), ENV(A B C), false);
    check(ENV(A B C), ENV(A B), ENV(B A), ENV(B C A), false);
    check_conflict(ENV(A B C), ENV(B A C), ENV(C B A));
}

TEST(a_duplicate_key_in_any_version_prevents_matching)
{
    check_conflict(ENV(A SET(A, x)), ENV(A), ENV(A B));
    check_conflict(ENV(A), ENV(A SET(A, x)), ENV(SET(A, z) B));
    check(ENV(SET(A, x) B), ENV(A B), ENV(A B SET(A, z)), ENV(SET(A, x) B SET(A, z)), false);
}

#define LINES(first, last) "{a: \"" first "\\nx\\ny\\n" last "\\n\"}"

TEST(only_plain_texts_are_merged_by_lines)
{
    const struct rollback_versions versions = {yaml_doc(LINES("old", "old")),
        yaml_doc(LINES("new", "old")), yaml_doc(LINES("new", "later"))};
    bool is_partial = false;

    check(LINES("old", "old"), LINES("new", "old"), LINES("new", "later"), LINES("old", "later"),
        false);
    check(LINES("a\\nb", "old"), LINES("b\\na", "old"), LINES("b\\na", "later"),
        LINES("a\\nb", "later"), false);
    check_conflict(LINES("old", "old"), LINES("\\0", "old"), LINES("\\0", "later"));
    (void)rollback_merge(yaml_doc_tree(), builtin_kind(KIND_POD), versions, &is_partial);
    assert_true(is_partial);
    (void)rollback_merge_by_lines(
        yaml_doc_tree(), builtin_kind(KIND_SECRET), versions, &is_partial);
    assert_true(is_partial);
}

TEST(a_line_that_moves_to_another_item_is_a_conflict)
{
    check_conflict("{a: [old, x, {b: {d: 1}, m: 1}, p, q, {c: {e: 1}}]}",
        "{a: [new, x, {b: {d: 1}, m: 1}, p, q, {c: {e: 1}}]}",
        "{a: [new, x, {b: {d: 1}}, p, q, {c: {e: 1}, m: 1}]}");
}

#define CONTAINER_FIELDS(fields)                                                                   \
    "{'f:spec': {'f:containers': {'k:{\"name\":\"c\"}': {" fields "}}}}"
#define CONTAINERS(items) "{spec: {containers: [" items "]}}"

TEST(only_the_fields_of_a_set_are_taken)
{
    static const struct {
        const char *set, *from, *into, *result;
    } cases[] = {
        {"{'v:a': {}}", "{a: 1}", "{a: 2}", "{a: 2}"},
        {"{'f:a': {}}", "{a: {b: 1}}", "{}", "{a: {b: 1}}"},
        {"{'f:a': {'f:b': {}}}", "{}", "{a: {b: 1, c: 2}}", "{a: {c: 2}}"},
        {"{'f:a': {'f:b': {}}}", "{}", "{a: {b: 1}}", "{}"},
        {"{'f:a': {'f:b': {}}}", "{a: {c: 1}}", "{}", "{}"},
        {"{'f:a': {'f:b': {}}}", "{a: {}}", "{a: {b: 1}}", "{a: {}}"},
        {"{'f:a': {}}", "{a: null}", "{a: null}", "{a: null}"},
        {"{'f:spec': {}}", "{spec: {a: 1}}", "{spec: {a: 2}}", "{spec: {a: 2}}"},
        {"{'f:spec': {}}", "{}", "{spec: {a: 2}}", "{}"},
        {"{'f:spec': {}}", "{spec: {a: 1}}", "{}", "{spec: {a: 1}}"},
        {"{'f:spec': {}}", "{spec: 1}", "{spec: {a: 2}}", "{spec: 1}"},
        {"{'f:spec': {}}", "{spec: {a: 1}}", "{spec: 2}", "{spec: {a: 1}}"},
        {CONTAINER_FIELDS("'f:image': {}"), CONTAINERS("{name: c, image: i}, {name: e}"),
            CONTAINERS("{name: d}"), CONTAINERS("{name: d}")},
        {CONTAINER_FIELDS("'f:image': {}"), CONTAINERS(""), CONTAINERS("{name: c, image: i}"),
            CONTAINERS("{name: c, image: i}")},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct doc result = rollback_merge_fields(yaml_doc_tree(), builtin_kind(KIND_POD),
            yaml_doc("%s", cases[i].set), yaml_doc("%s", cases[i].from),
            yaml_doc("%s", cases[i].into));

        if (!doc_is_equal(&result, yaml_doc("%s", cases[i].result))) {
            fail_msg("case %zu: not %s", i, cases[i].result);
        }
    }
}

TEST(a_binary_version_is_not_merged_even_if_the_result_is_text)
{
    check_conflict(
        LINES("a", "old\\nz\\nold"), LINES("\\0", "new\\nz\\nold"), LINES("a", "new\\nz\\nlater"));
}

TEST(a_second_revert_finds_nothing_left)
{
    static const char *const texts[] = {"a\n", "b\n", "a\na\n", "a\nb\n", "b\na\n", "a\na\na\n",
        "a\na\nb\n", "a\nb\na\n", "b\na\na\n", "a\nb\nb\n", "b\na\nb\n", "a\nb\na\nb\n"};
    const size_t count = sizeof texts / sizeof texts[0];
    const struct schema_kind *kind = builtin_kind(KIND_CONFIG_MAP);

    for (size_t i = 0; i < count * count * count; i++) {
        const struct doc before = doc_text(texts[i % count]),
                         after = doc_text(texts[i / count % count]),
                         now = doc_text(texts[i / count / count]);
        bool is_partial, is_partial_again;
        const struct doc first = rollback_merge_by_lines(
            yaml_doc_tree(), kind, (struct rollback_versions){&before, &after, &now}, &is_partial);
        const struct doc second = rollback_merge_by_lines(yaml_doc_tree(), kind,
            (struct rollback_versions){&before, &after, &first}, &is_partial_again);

        if (!doc_is_equal(&first, &second) || is_partial != is_partial_again) {
            fail_msg("combination %zu", i);
        }
    }
}

TEST(lines_that_merge_into_no_valid_list_are_a_conflict)
{
    check_conflict("{a: [{b: [p, q, r]}]}", "{a: [{b: \"p\\nq\\nr\\n\"}]}",
        "{a: [{b: \"p\\nq\\nr\\ns\\n\"}]}");
    check_conflict(
        "{a: [{b: 1}, x, z]}", "{a: [{b: 2}, x, z]}", "{a: [{b: 2}, x, z, \" x\\n y\"]}");
    check_conflict(LINES("old", "old"), LINES("new", "old"), LINES("new", "\\0"));
    check_conflict("{a: [p]}", "{a: []}", "{a: [q]}");
    check_conflict("{a: [1, x, z]}", "{a: [\" x\\n y\", x, z]}", "{a: [\" x\\n y\", x, later]}");
    check_conflict("{a: [\" x\\n y\", x, z]}", "{a: [1, x, z]}", "{a: [1, x, later]}");
}

#define PORTS(items) yaml_doc("{spec: {ports: [%s]}}", items)

static void check_ports(const char *before, const char *after, const char *now, const char *merged)
{
    const struct schema_kind *kind = builtin_kind(KIND_SERVICE);
    const struct rollback_versions versions = {PORTS(before), PORTS(after), PORTS(now)};
    bool is_partial;
    struct doc result = rollback_merge_by_lines(yaml_doc_tree(), kind, versions, &is_partial);

    assert_true(doc_is_equal(&result, merged != NULL ? PORTS(merged) : versions.now));
    assert_int_equal(is_partial, merged == NULL);
    result = rollback_merge_forced(yaml_doc_tree(), kind, versions);
    assert_true(doc_is_equal(&result, merged != NULL ? PORTS(merged) : versions.before));
}

#define CONTAINER_PORT(fields) "{spec: {containers: [{name: c, ports: [" fields "]}]}}"

TEST(ports_whose_names_would_be_invalid_are_a_conflict)
{
    check_ports("{port: 1}", "{port: 2}", "{port: 3}", NULL);
    check_ports("{port: 1, name: a}", "{port: 2, name: a}", "{port: 3, name: a}", NULL);
    check_ports("{port: 1}", "{port: 2, name: a}", "{port: 2, name: a}, {port: 3, name: b}", NULL);
    check_ports("{port: 1, name: a}", "{port: 2, name: a}",
        "{port: 2, name: a}, {port: 3, name: b}", "{port: 1, name: a}, {port: 3, name: b}");
    check_conflict(CONTAINER_PORT("{containerPort: 1, name: a}"),
        CONTAINER_PORT("{containerPort: 2, name: a}"),
        CONTAINER_PORT("{containerPort: 3, name: a}"));
    check(CONTAINER_PORT("{containerPort: 1}"), CONTAINER_PORT("{containerPort: 2}"),
        CONTAINER_PORT("{containerPort: 3}"),
        CONTAINER_PORT("{containerPort: 1}, {containerPort: 3}"), false);
}

TEST(a_malformed_field_set_takes_the_whole_field)
{
    static const char *const cases[][3] = {
        {"{'f:a': [1]}", "{a: {b: 1}}", "{a: {c: 2}}"},
        {"{'f:spec': {'f:nodeName': {'f:b': {}}}}", "{spec: {nodeName: {b: 1}}}",
            "{spec: {nodeName: {c: 2}}}"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct doc result = rollback_merge_fields(yaml_doc_tree(), builtin_kind(KIND_POD),
            yaml_doc("%s", cases[i][0]), yaml_doc("%s", cases[i][1]), yaml_doc("%s", cases[i][2]));

        yaml_doc_assert(&result, cases[i][1]);
    }
}
