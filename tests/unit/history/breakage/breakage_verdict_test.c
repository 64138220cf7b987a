/* SPDX-License-Identifier: Apache-2.0 */
#include "history/breakage/breakage_verdict.h"

#include "base/text.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static struct bytes reason_in(const char *value)
{
    return breakage_verdict_accepted(bytes_of_string(value), bytes_of_string("MissingPort/80"));
}

TEST(an_annotation_needs_the_whole_id_and_a_reason)
{
    assert_true(text_is(reason_in("NoBackend: a\n MissingPort/80:  see: b \n"), "see: b"));
    assert_int_equal(reason_in("MissingPort/80").size, 0);
    assert_int_equal(reason_in("MissingPort/80:  ").size, 0);
    assert_int_equal(reason_in("MissingPort/8080: unused").size, 0);
    assert_int_equal(reason_in("MissingPort: unused").size, 0);
}

TEST(what_was_not_checked_is_not_fine)
{
    static const char *const cases[][2] = {{"{accepted: [a]}", "fine"},
        {"{uncertain: [a]}", "uncertain"}, {"{notChecked: [a]}", "uncertain"},
        {"{dataLoss: 1}", "breaks"}, {"{dataLoss: 1, deleteData: true}", "fine"},
        {"{refused: 1}", "uncertain"}, {"{incomplete: true}", "uncertain"},
        {"{consequences: [{effect: delete}]}", "fine"},
        {"{consequences: [{effect: delete}, {effect: unknown}]}", "uncertain"},
        {"{omitted: 1}", "uncertain"}, {"{notPredicted: [a]}", "uncertain"},
        {"{breakage: [a], uncertain: [a]}", "breaks"}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct tree tree = {.arena = yaml_doc_arena()};
        struct doc answer = *yaml_doc("%s", cases[i][0]);

        breakage_verdict_set(&tree, &answer);
        assert_true(text_is(tree_text(&answer, "verdict"), cases[i][1]));
    }
}
