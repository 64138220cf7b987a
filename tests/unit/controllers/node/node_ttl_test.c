/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "controllers/roster.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

static void expect_ttl(struct crew_rig *rig, const char *name, const char *ttl, uint32_t count)
{
    struct doc node = crew_rig_get(rig, "nodes", name);
    const struct doc *annotations = doc_lookup(&node, "metadata.annotations");

    assert_int_equal(tree_count(annotations), count);
    assert_true(text_is(tree_text(annotations, "node.alpha.kubernetes.io/ttl"), ttl));
}

TEST(a_node_without_a_ttl_gets_one)
{
    static const struct reactor *const reactors[] = {&node_ttl_reactor};
    struct crew_rig rig;

    crew_rig_lead(&rig, reactors, 1);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: bare}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: copied, annotations: "
                       "{node.alpha.kubernetes.io/ttl: '15'}}}");
    crew_rig_settle(&rig);
    expect_ttl(&rig, "bare", "0", 1);
    expect_ttl(&rig, "copied", "15", 1);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: bare, annotations: {a: b}}}");
    crew_rig_settle(&rig);
    expect_ttl(&rig, "bare", "0", 2);
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
}
