/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/common/object_edit.h"

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "unit/unit.h"

static struct doc parse(struct arena *arena, const char *text)
{
    struct doc doc;

    assert_int_equal(doc_yaml_decode(bytes_of_string(text), arena, &doc, NULL), ERR_OK);
    return doc;
}

TEST(edits_leave_shared_containers_unchanged)
{
    static const char text[] = "{metadata: {finalizers: [a, b, a]}, status: {phase: Pending}}";
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct tree tree = {.arena = &arena};
    struct doc original = parse(&arena, text), expected = parse(&arena, text);
    struct doc pod = tree_shallow(&tree, &original);

    object_edit_add_finalizer(&tree, &pod, "c");
    object_edit_remove_finalizer(&tree, &pod, "a");
    SET_STATUS(&tree, &pod, PodStatus.phase, doc_text("Failed"));
    SET_OPTIONAL(&tree, &pod, Pod.spec, NULL);
    assert_true(doc_is_equal(&original, &expected));
    expected = parse(&arena, "{metadata: {finalizers: [b, c]}, status: {phase: Failed}}");
    assert_true(doc_is_equal(&pod, &expected));
    assert_true(object_edit_has_finalizer(&pod, "c"));
    assert_false(object_edit_has_finalizer(&pod, "a"));
    object_edit_set_or_remove(&tree, &pod, FIELD(Pod.status), doc_object());
    assert_false(HAS(&pod, Pod.status));
}

TEST(a_node_selector_has_one_requirement)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct tree tree = {.arena = &arena};
    struct doc selector =
        object_edit_node_selector(&tree, FIELD(NodeSelectorTerm.matchFields), "k", doc_text("v"));
    struct doc expected =
        parse(&arena, "nodeSelectorTerms: [{matchFields: [{key: k, operator: In, values: [v]}]}]");

    assert_true(doc_is_equal(&selector, &expected));
}
