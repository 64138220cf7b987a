/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/queries/coverage_notes.h"

#include "support/yaml_doc.h"
#include "unit/unit.h"

TEST(only_the_coverage_says_what_is_missing)
{
    assert_true(coverage_notes_has(yaml_doc("{coverage: {missing: [{reason: limit}]}}"), "limit"));
    assert_false(
        coverage_notes_has(yaml_doc("{coverage: {missing: [{reason: limit}]}}"), "mirror"));
    assert_false(coverage_notes_has(
        yaml_doc("{coverage: {complete: true}, omitted: [{reason: scope}]}"), NULL));
}
