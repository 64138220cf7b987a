/* SPDX-License-Identifier: Apache-2.0 */
#include "history/query/query_renames.h"

#include "support/yaml_doc.h"
#include "unit/unit.h"

/* The query has no log, so an attempt to compare the objects would fail. */
TEST(a_reference_from_another_entry_is_no_evidence)
{
    struct doc items = tree_shallow(yaml_doc_tree(),
        yaml_doc("[{change: created, object: {resource: secrets, name: a-22222}, "
                 "who: {revision: 5, entry: 5}}, {change: changed, who: {revision: 6, entry: 6}, "
                 "fields: [{path: spec.secretName, before: a-11111, after: a-22222}]}]"));

    assert_true(query_renames_may_involve(yaml_doc_tree(), &items.elements[0]));
    assert_true(query_renames_may_involve(yaml_doc_tree(), &items.elements[1]));
    query_renames_mark(&(struct history_query){0}, yaml_doc_tree(), 0, &items);
    assert_null(tree_at(&items, "0.renamed"));
    assert_null(tree_at(&items, "1.fields.0.followsRename"));
}
