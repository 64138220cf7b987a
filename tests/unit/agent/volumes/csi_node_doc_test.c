/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/csi_node_doc.h"

#include "base/text.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

static const struct csi_driver drivers[] = {
    {.name = "a", .node_id = "i-1", .topology = {{"z/b", "1"}, {"z/a", "2"}}, .topology_count = 2},
    {.name = "b", .node_id = "i-2", .volumes_max = 7}};
static const struct csi_node_info facts = {.name = "n", .drivers = drivers, .count = 2};
static struct arena arena;
static struct tree tree;

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    arena_init(&arena, 1 << 20);
    tree_init(&tree, &arena);
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    arena_deinit(&arena);
    return 0;
}

static void assert_is(const struct doc *doc, const char *json)
{
    struct doc expected = wire_vector_json(json, &arena);

    assert_int_equal(tree.err, ERR_OK);
    assert_true(doc_is_equal(doc, &expected));
}

TEST_WITH(the_node_patch_has_only_the_differences, set_up, tear_down)
{
    struct doc node = wire_vector_json("{\"metadata\":{\"labels\":{\"z/a\":\"2\"}}}", &arena);
    struct doc same = wire_vector_json(
        "{\"metadata\":{\"annotations\":{\"csi.volume.kubernetes.io/nodeid\":"
        "\"{\\\"a\\\":\\\"i-1\\\",\\\"b\\\":\\\"i-2\\\"}\"},\"labels\":{\"z/a\":\"2\",\"z/b\":"
        "\"1\"}}}",
        &arena);
    struct doc seen = wire_vector_json("{\"a\":true,\"b\":true}", &arena);
    struct csi_node_info none = {.name = "n"};
    struct doc patch = csi_node_doc_patch(&tree, &facts, &node);

    assert_is(&patch, "{\"metadata\":{\"annotations\":{\"csi.volume.kubernetes.io/nodeid\":"
                      "\"{\\\"a\\\":\\\"i-1\\\",\\\"b\\\":\\\"i-2\\\"}\"},"
                      "\"labels\":{\"z/b\":\"1\"}}}");
    patch = csi_node_doc_patch(&tree, &facts, &same);
    assert_int_equal(patch.type, DOC_NULL);
    assert_int_equal(csi_node_doc_patch(&tree, &none, &same).type, DOC_NULL);
    none.seen = &seen;
    patch = csi_node_doc_patch(&tree, &none, &same);
    assert_is(
        &patch, "{\"metadata\":{\"annotations\":{\"csi.volume.kubernetes.io/nodeid\":null}}}");
}

TEST_WITH(a_conflicting_topology_label_is_detected, set_up, tear_down)
{
    struct doc node = wire_vector_json("{\"metadata\":{\"labels\":{\"z/a\":\"3\"}}}", &arena);

    assert_string_equal(csi_node_doc_conflict(&node, &drivers[0])->key, "z/a");
    assert_null(csi_node_doc_conflict(&node, &drivers[1]));
}

TEST_WITH(a_csinode_has_the_drivers_and_belongs_to_its_node, set_up, tear_down)
{
    struct doc node = wire_vector_json("{\"metadata\":{\"uid\":\"u\"}}", &arena);
    struct doc before = wire_vector_json(
        "{\"metadata\":{\"name\":\"n\",\"resourceVersion\":\"5\"},\"spec\":{\"drivers\":[]}}",
        &arena);
    struct doc made = csi_node_doc_make(&tree, &facts, &node, &before);
    const struct doc *spec = tree_at(&made, "spec");

    assert_true(text_is(tree_text(tree_at(&made, "metadata"), "resourceVersion"), "5"));
    assert_true(text_is(tree_text(tree_at(&made, "metadata.ownerReferences.0"), "uid"), "u"));
    assert_is(spec, "{\"drivers\":[{\"name\":\"a\",\"nodeID\":\"i-1\",\"topologyKeys\":[\"z/a\","
                    "\"z/b\"]},{\"name\":\"b\",\"nodeID\":\"i-2\",\"topologyKeys\":null,"
                    "\"allocatable\":{\"count\":7}}]}");
    made = csi_node_doc_make(&tree, &facts, &node, NULL);
    assert_true(text_is(tree_text(&made, "kind"), "CSINode"));
}
