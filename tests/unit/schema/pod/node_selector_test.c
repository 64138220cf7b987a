/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/pod/node_selector.h"

#include "support/yaml_doc.h"
#include "unit/unit.h"

static bool matches(const char *terms)
{
    return node_selector_matches(yaml_doc("{nodeSelectorTerms: [%s]}", terms),
        yaml_doc("{metadata: {name: n1, labels: {cores: '8'}}}"));
}

TEST(one_term_must_match_completely)
{
    assert_true(node_selector_matches(NULL, yaml_doc("{}")));
    assert_false(matches(""));
    assert_false(matches("{}"));
    assert_true(matches("{}, {matchExpressions: [{key: cores, operator: Gt, values: ['4']}]}"));
    assert_true(matches("{matchFields: [{key: metadata.name, operator: In, values: [n1]}]}"));
    assert_false(matches("{matchFields: [{key: metadata.name, operator: In, values: [n1]}], "
                         "matchExpressions: [{key: gpu, operator: Exists}]}"));
}
