/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/apply/apply_markdown.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/utf8.h"
#include "schema/tree.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static const char *comment_of(const struct doc *answer)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = APPLY_MARKDOWN_SIZE_MAX};

    assert_int_equal(apply_markdown_write(answer, bytes_of_string("helm/shop"), &text), ERR_OK);
    assert_true(utf8_is_valid(buffer_bytes(&text)));
    return (const char *)text_format(yaml_doc_arena(), "%.*s", TEXT_OF(buffer_bytes(&text))).base;
}

TEST(findings_come_before_the_diff)
{
    assert_string_equal(
        comment_of(
            yaml_doc("{verdict: breaks, unchanged: 2, "
                     "breakage: [{kind: pod, name: a, why: gone, id: X}], "
                     "uncertain: [{kind: pod, name: b, why: maybe, when: restart}], "
                     "accepted: [{kind: pod, name: c, why: gone, reason: known}], "
                     "changes: [{kind: pod, name: d, fields: [{path: p, before: 1, after: 2}]}]}")),
        "## reckon check of `helm/shop`: this change would break something\n"
        "\n### Would break (1)\n\n- `pod/a`: `gone`. ID: `X`\n"
        "\n### Could not tell (1)\n\n- `pod/b`, at its next restart: `maybe`\n"
        "\n### Accepted (1)\n\n- `pod/c`: `gone`. Reason: `known`\n"
        "\n### Changes (1)\n\n```diff\n! change pod/d\n    p:\n-      1\n+      2\n```\n"
        "\nUnchanged objects: 2\n");
}

TEST(text_cannot_leave_its_code_span_or_block)
{
    const char *text = comment_of(
        yaml_doc("{warnings: [\"`` @all\\n# <b>`\"], changes: [{name: a, "
                 "fields: [{path: p, before: \"```\\na\\n\", after: \"```\\nb\\r```\\n\"}]}]}"));

    yaml_doc_assert_text(text, "\n- ``` `` @all\\");
    yaml_doc_assert_text(text, "# <b>` ```\n");
    yaml_doc_assert_text(text, "\n      ```\n");
    assert_null(strchr(text, '\r'));
    assert_string_equal(strstr(text, "\n```\n"), "\n```\n");
}

TEST(large_new_objects_leave_room_for_the_last_one)
{
    struct tree tree = {.arena = yaml_doc_arena()};
    const struct doc *large = yaml_doc("{action: create, name: a, contents: [&f {path: p, after: "
                                       "'%0900d'}, *f, *f, *f, *f, *f, *f, *f, *f, *f]}",
        0);
    struct doc answer = doc_object(), changes = doc_array();

    for (int i = 0; i < 30; i++) {
        tree_append(&tree, &changes, *large);
    }
    tree_append(&tree, &changes, *yaml_doc("{action: create, name: old-server}"));
    tree_append(&tree, &changes,
        *yaml_doc("{action: create, name: b, contents: [{path: role, after: cluster-admin}]}"));
    tree_set(&tree, &answer, "changes", changes);
    yaml_doc_assert_text(comment_of(&answer), "cluster-admin\n# The contents of ");
}

TEST(a_large_result_fits_and_counts_what_is_left_out)
{
    static const char *const lists[] = {
        "changes", "warnings", "consequences", "notChecked", "accepted", "uncertain", "breakage"};
    struct tree tree = {.arena = yaml_doc_arena()};
    const struct doc *item = yaml_doc("{name: &a '%0999dé', why: *a, id: *a, reason: *a, message: "
                                      "*a, fields: [{path: *a, after: *a}]}",
        0);
    struct doc answer = doc_object(), items = doc_array();

    for (int i = 0; i < 100; i++) {
        tree_append(&tree, &items, *item);
    }
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        tree_set(&tree, &answer, lists[i], items);
        yaml_doc_assert_text(comment_of(&answer), " not shown, to fit the size limit\n```\n");
    }
}
